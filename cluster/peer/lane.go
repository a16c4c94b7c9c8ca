package peer

import (
	"sync"

	"github.com/rondokv/rondo/cluster/wire"
)

// laneBytes is how many bytes of messages may wait in a lane before the reader waits too.
const laneBytes = 128 << 10

// lanes spreads the short messages of one connection over several goroutines:
//
//	          ┌─> lane 0: partitions 0, n, 2n ... ──────────────> Handler.Receive
//	reader ───┼─> lane 1: partitions 1, n+1 ... ────────────────> Handler.Receive
//	          └─> lane n: all other messages ── waits for 0..n-1 ─> Handler.Receive
//
// Invariant: the messages of one partition keep their order, and no other message overtakes any message. So a keyspace event never
// arrives before its row. Only the reader calls the methods.
type lanes struct {
	link    *link
	all     []lane
	running sync.WaitGroup
}

func newLanes(k *link, count int) *lanes {
	ls := &lanes{link: k, all: make([]lane, count+1)}
	for i := range ls.all {
		ls.all[i].changed.L = &ls.all[i].mu
	}
	ls.all[count].follows = ls.all[:count]
	return ls
}

// feed is link.feed through the lanes. It returns when the handler has had all messages.
func (ls *lanes) feed(s source) {
	for ms, ok := s.next(); ok; ms, ok = s.next() {
		ls.distribute(ms)
	}
	for i := range ls.all {
		ls.all[i].end()
	}
	ls.running.Wait()
}

func (ls *lanes) distribute(ms []wire.Message) {
	last := len(ls.all) - 1
	for _, m := range ms {
		l := &ls.all[last]
		if partition, ok := ls.link.links.partitionOf(m); ok {
			l = &ls.all[partition%last]
		}
		size, _ := wire.Size(m) // it has fitted into a frame
		l.staged, l.stagedBytes = append(l.staged, m), l.stagedBytes+size
	}
	for i := range ls.all { // the last lane must find the earlier messages in the other lanes
		l := &ls.all[i]
		if len(l.staged) == 0 {
			continue
		}
		if !l.started { // most nodes of a large cluster share no partition
			l.started = true
			ls.running.Go(func() { ls.link.feed(l) })
		}
		l.submit()
	}
}

// lane is a queue between the reader and one goroutine. That goroutine takes all waiting messages at once, so they share a sync.
type lane struct {
	follows []lane // their earlier messages come first

	// Only the reader uses these:
	staged      []wire.Message
	stagedBytes int
	started     bool

	mu             sync.Mutex
	changed        sync.Cond
	waiting, taken []wire.Message
	bytes          int    // of waiting
	added, handled uint64 // messages
	ended          bool
}

// submit moves the staged messages into the queue. It waits while the queue is full.
func (l *lane) submit() {
	l.mu.Lock()
	for l.bytes >= laneBytes {
		l.changed.Wait()
	}
	l.waiting, l.bytes = append(l.waiting, l.staged...), l.bytes+l.stagedBytes
	l.added += uint64(len(l.staged))
	l.mu.Unlock()
	l.changed.Broadcast()
	l.staged, l.stagedBytes = emptied(l.staged), 0
}

func (l *lane) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
	l.changed.Broadcast()
}

// next implements source.
func (l *lane) next() ([]wire.Message, bool) {
	l.mu.Lock()
	l.handled += uint64(len(l.taken))
	l.taken = emptied(l.taken)
	for l.changed.Broadcast(); len(l.waiting) == 0 && !l.ended; {
		l.changed.Wait()
	}
	if l.bytes >= laneBytes {
		l.changed.Broadcast()
	}
	ms := l.waiting
	l.taken, l.waiting, l.bytes = ms, l.taken, 0
	l.mu.Unlock()
	awaitLanes(l.follows)
	return ms, len(ms) > 0
}

// awaitLanes waits until the handler has had all messages that are in some lanes now.
func awaitLanes(all []lane) {
	goals := make([]uint64, 0, 64)
	for i := range all {
		all[i].mu.Lock()
		goals = append(goals, all[i].added)
		all[i].mu.Unlock()
	}
	for i, goal := range goals {
		l := &all[i]
		l.mu.Lock()
		for l.handled < goal {
			l.changed.Wait()
		}
		l.mu.Unlock()
	}
}
