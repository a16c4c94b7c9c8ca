package waitlist

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// announceEvery is how often a node repeats that its clients wait for a key, and heardFor is how long other nodes believe that.
	announceEvery = 2 * time.Second
	heardFor      = 5 * time.Second
	// maxRecent limits a recentKeys. Pops of further keys do not yield.
	maxRecent = 1 << 17
	// maxDistant limits a node's announcements within announceEvery to nodes that are no replicas of the key.
	maxDistant = 256
)

// awaitedKeys knows by their key hashes which keys have waiters on any node. So a pop of any other key need not ask its primary.
type awaitedKeys struct {
	some atomic.Bool // seats or heard has a key, or unnamed is set

	mu    sync.Mutex
	seats map[uint64]int // how many clients of this node wait
	heard recentKeys     // announced by other nodes
	far   recentKeys     // announced by nodes of other datacenters
	told  recentKeys     // announced by this node
	// unnamed is until when another node may have waiters that it has announced only to the replicas of their keys.
	unnamed time.Time

	window  time.Time // when distant began at 0
	distant int       // see maxDistant
}

// recentKeys is a set of key hashes that expire.
type recentKeys struct {
	until map[uint64]time.Time
	swept time.Time
}

func (r *recentKeys) has(hash uint64, now time.Time) bool {
	if now.Sub(r.swept) >= time.Second {
		r.swept = now
		maps.DeleteFunc(r.until, func(_ uint64, until time.Time) bool { return !now.Before(until) })
	}
	return now.Before(r.until[hash])
}

func (r *recentKeys) add(hash uint64, now time.Time, lasts time.Duration) {
	if r.until == nil {
		r.until = make(map[uint64]time.Time)
	}
	if r.has(hash, now) || len(r.until) < maxRecent {
		r.until[hash] = now.Add(lasts)
	}
}

func (a *awaitedKeys) unlock() {
	a.some.Store(len(a.seats)+len(a.heard.until) > 0 || !a.unnamed.IsZero())
	a.mu.Unlock()
}

// count adds to the number of this node's clients that wait for a key.
func (a *awaitedKeys) count(hash uint64, n int) {
	a.mu.Lock()
	defer a.unlock()
	if a.seats == nil {
		a.seats = make(map[uint64]int)
	}
	a.seats[hash] += n
	if a.seats[hash] == 0 {
		delete(a.seats, hash)
	}
}

// tell reports whether a key must be announced now.
func (a *awaitedKeys) tell(hash uint64) bool {
	a.mu.Lock()
	defer a.unlock()
	now := time.Now()
	if a.told.has(hash, now) {
		return false
	}
	a.told.add(hash, now, announceEvery)
	return true
}

// spend counts n announcements towards maxDistant, and returns the count before them.
func (a *awaitedKeys) spend(n int) (before int) {
	a.mu.Lock()
	defer a.unlock()
	if now := time.Now(); now.Sub(a.window) >= announceEvery {
		a.window, a.distant = now, 0
	}
	a.distant += n
	return a.distant - n
}

// hear handles ask.WaitKey.
func (a *awaitedKeys) hear(body []byte, near bool) {
	a.mu.Lock()
	defer a.unlock()
	switch len(body) {
	case 0: // it stands for all keys in the rest of the sender's window
		a.unnamed = time.Now().Add(announceEvery + heardFor)
	case 8:
		hash, now := binary.BigEndian.Uint64(body), time.Now()
		a.heard.add(hash, now, heardFor)
		if !near {
			a.far.add(hash, now, heardFor)
		}
	}
}

// elsewhere reports whether a client of another datacenter may be waiting to take from a key.
func (a *awaitedKeys) elsewhere(hash uint64) bool {
	a.mu.Lock()
	defer a.unlock()
	return a.far.has(hash, time.Now())
}

// announce notifies the other nodes that a client waits for a key, unless they know.
func (q *Queues) announce(hash uint64, slot object.Slot) {
	if q.view.Alone() || !q.awaited.tell(hash) {
		return
	}
	send := func(to []object.NodeID, body []byte) {
		for _, id := range to {
			q.asks.Send(id, 0, ask.WaitKey, body, 0)
		}
	}
	all, key := q.view.Others(), binary.BigEndian.AppendUint64(nil, hash)
	replicas := slices.DeleteFunc(slices.Clone(all), func(id object.NodeID) bool { return !q.view.Owns(id, slot) })
	distant := len(all) - len(replicas)
	spent := q.awaited.spend(distant)
	switch {
	case spent+distant <= maxDistant:
		send(all, key)
	case spent <= maxDistant:
		send(all, nil)
		send(replicas, key)
	default:
		send(replicas, key)
	}
}

// AnyAwaited is false if Awaited and AwaitedUnnamed are always false. It takes no lock.
func (q *Queues) AnyAwaited() bool { return q.awaited.some.Load() }

// Awaited reports whether a client of any node may be waiting to take from a key.
func (q *Queues) Awaited(keyHash uint64) bool {
	a := &q.awaited
	a.mu.Lock()
	defer a.unlock()
	now := time.Now()
	if now.After(a.unnamed) {
		a.unnamed = time.Time{}
	}
	return a.seats[keyHash] > 0 || a.heard.has(keyHash, now)
}

// AwaitedUnnamed reports whether a slot may have awaited keys that Awaited does not know.
func (q *Queues) AwaitedUnnamed(slot object.Slot) bool {
	if slices.Contains(q.view.Ring().Lookup(ring.Slot(slot)), ring.NodeID(q.view.ID)) {
		return false
	}
	a := &q.awaited
	a.mu.Lock()
	defer a.unlock()
	return time.Now().Before(a.unnamed)
}
