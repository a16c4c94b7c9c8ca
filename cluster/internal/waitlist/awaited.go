package waitlist

import (
	"encoding/binary"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// announceEvery is how often a node repeats that its clients wait for a key, and heardFor is how long other nodes believe that.
	announceEvery = 2 * time.Second
	heardFor      = 5 * time.Second
	// maxRecent limits a recentKeys. Pops of further keys do not yield.
	maxRecent = 1 << 17
)

// awaitedKeys knows by their key hashes which keys have waiters on any node. So a pop of any other key need not ask its primary.
type awaitedKeys struct {
	some atomic.Bool // seats or heard has a key

	mu    sync.Mutex
	seats map[uint64]int // how many clients of this node wait
	heard recentKeys     // announced by other nodes
	told  recentKeys     // announced by this node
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
	a.some.Store(len(a.seats)+len(a.heard.until) > 0)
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

// hear handles ask.WaitKey.
func (a *awaitedKeys) hear(_ object.NodeID, _ wire.Header, body []byte) {
	if len(body) != 8 {
		return
	}
	a.mu.Lock()
	defer a.unlock()
	a.heard.add(binary.BigEndian.Uint64(body), time.Now(), heardFor)
}

// announce notifies the other nodes that a client waits for a key, unless they know.
func (q *Queues) announce(hash uint64) {
	if q.view.Alone() || !q.awaited.tell(hash) {
		return
	}
	for _, id := range q.view.Others() {
		q.asks.Send(id, 0, ask.WaitKey, binary.BigEndian.AppendUint64(nil, hash), 0)
	}
}

// AnyAwaited is false if Awaited is false for all keys. It takes no lock.
func (q *Queues) AnyAwaited() bool { return q.awaited.some.Load() }

// Awaited reports whether a client of any node may be waiting to take from a key.
func (q *Queues) Awaited(keyHash uint64) bool {
	a := &q.awaited
	a.mu.Lock()
	defer a.unlock()
	return a.seats[keyHash] > 0 || a.heard.has(keyHash, time.Now())
}
