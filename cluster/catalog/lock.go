package catalog

import (
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
)

// lockLease is how long a lock keeps other writers waiting. No guarantee depends on it: a writer that loses its locks is not acknowledged.
const lockLease = 5 * time.Second

// verdict is a member's answer about its lock. The values are on the wire, so they are permanent.
type verdict uint8

const (
	verdictYes    verdict = 1 // the writer has got the lock, or has held it until its release
	verdictNo     verdict = 2 // another writer has the lock, or has had it with a later stamp
	verdictFailed verdict = 3 // the member cannot save the stamp, or has not answered
)

// ticket is one attempt of a node to change the catalog. The records of the change get its stamp.
type ticket struct {
	node  ring.NodeID
	stamp Stamp
}

// lock is one member's part in the order of changes. It is granted with ascending stamps, like a promise in Paxos.
type lock struct {
	save func(Stamp) error // nil: nothing is saved

	mu      sync.Mutex // held during save, so that stamps reach the disk in order
	last    ticket     // the latest grant
	held    bool
	since   time.Time
	refused bool // a writer has found the lock taken since the last call of wanted
}

// acquire also returns the stamp that a further attempt must exceed. alive reports whether a holder is reachable.
func (l *lock) acquire(t ticket, alive func(ring.NodeID) bool) (verdict, Stamp) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held && l.last.node != t.node && time.Since(l.since) < lockLease && alive(l.last.node) {
		l.refused = true
		return verdictNo, l.last.stamp
	}
	if t.stamp <= l.last.stamp {
		return verdictNo, l.last.stamp
	}
	if l.save != nil {
		err := l.save(t.stamp)
		if err != nil {
			return verdictFailed, l.last.stamp // the store reports its own failures
		}
	}
	l.last, l.held, l.since = t, true, time.Now()
	return verdictYes, t.stamp
}

// release returns verdictYes if no other writer has got the lock since t did.
func (l *lock) release(t ticket) verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != t {
		return verdictNo
	}
	l.held = false
	return verdictYes
}

// wanted reports whether a writer has had to wait since the last call.
func (l *lock) wanted() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	refused := l.refused
	l.refused = false
	return refused
}
