package tracking

import (
	"hash/maphash"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/topology"
)

// Tracker holds the tracked keys of all clients of a node. Its methods may be called concurrently.
type Tracker struct {
	node     Node
	topology topology.Source
	layout   command.Layout

	maxKeys atomic.Int64
	clients atomic.Int32
	flushed chan struct{} // signalled when a database was flushed

	mu         sync.Mutex
	caches     map[*clientCache]struct{}
	broadcasts map[*clientCache]struct{} // the caches with BCAST
	table      table
	changes    changeLog
}

// Node is the part of a cluster's node that a Tracker polls.
type Node interface {
	// NowMillis returns the clock by which keys expire.
	NowMillis() int64
	// Heard reports whether the other nodes still send their writes to this node. It may wait for them.
	Heard() bool
}

// Writer is an operation that knows its client. Changed looks for it in its argument by.
type Writer interface {
	// NoLoopClient returns the client that has sent the operation, or nil if that client has not chosen NOLOOP.
	NoLoopClient() *Client
}

// New returns a tracker without a limit. The caller registers it as the node's cluster.RowWatch, and calls Run.
func New(node Node, source topology.Source, layout command.Layout) *Tracker {
	t := &Tracker{
		node: node, topology: source, layout: layout, flushed: make(chan struct{}, 1),
		caches: make(map[*clientCache]struct{}), broadcasts: make(map[*clientCache]struct{}),
	}
	t.changes.seed = maphash.MakeSeed()
	return t
}

// SetMaxKeys limits the number of tracked keys. Above the limit, random keys are invalidated. 0 turns the limit off.
func (t *Tracker) SetMaxKeys(n int) { t.maxKeys.Store(int64(n)) }

// Clients returns the number of clients that have tracking on.
func (t *Tracker) Clients() int { return int(t.clients.Load()) }

// Watches implements cluster.RowWatch.
func (t *Tracker) Watches() bool { return t.clients.Load() > 0 }

// Changed implements cluster.RowWatch.
func (t *Tracker) Changed(keys [][]byte, by any) {
	var writer *clientCache
	if w, ok := by.(Writer); ok && w.NoLoopClient() != nil {
		writer = w.NoLoopClient().cache
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		t.changes.add(key)
		if k := t.table.keys[string(key)]; k != nil {
			t.invalidateLocked(k, writer)
		}
	}
	for c := range t.broadcasts {
		if c != writer {
			c.client.broadcast(keys)
		}
	}
}

// Flushed implements cluster.RowWatch. Each partition reports a flush, so Run joins the reports into few invalidations.
func (t *Tracker) Flushed() {
	select {
	case t.flushed <- struct{}{}:
	default:
	}
}

// add adds a client, or gives it other options. The keys that it has read stay tracked.
func (t *Tracker) add(c *Client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.cache.client = c
	t.caches[c.cache] = struct{}{}
	if c.bcast {
		t.broadcasts[c.cache] = struct{}{}
	}
	t.clients.Store(int32(len(t.caches)))
}

// keysPerLock is how many keys are removed at a time. Writes wait for the tracker's mutex meanwhile.
const keysPerLock = 1024

// remove removes a client and its copies.
func (t *Tracker) remove(c *clientCache) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.client = nil
	delete(t.broadcasts, c)
	removed := 0
	for k := range c.keys {
		t.table.remove(c, k)
		if removed++; removed%keysPerLock == 0 {
			t.mu.Unlock()
			runtime.Gosched()
			t.mu.Lock()
		}
	}
	delete(t.caches, c)
	t.clients.Store(int32(len(t.caches)))
	if len(t.caches) == 0 {
		t.table = table{} // a map keeps its memory
	}
}

// record records that a client gets a copy of a key.
func (t *Tracker) record(c *clientCache, key object.KeyRef) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recordLocked(c, key)
}

func (t *Tracker) recordLocked(c *clientCache, key object.KeyRef) {
	if c.client != nil {
		t.table.add(c, key)
		t.evictLocked(1)
	}
}

// lateRecorder returns a function that records keys after they were loaded. If a key has changed since lateRecorder was
// called, the client may get the old value, so the function invalidates the key instead.
func (t *Tracker) lateRecorder(c *clientCache) func(object.KeyRef) {
	t.mu.Lock()
	defer t.mu.Unlock()
	began := t.changes.count
	return func(key object.KeyRef) {
		t.mu.Lock()
		defer t.mu.Unlock()
		if !t.changes.changedSince(key.Name, began) {
			t.recordLocked(c, key)
		} else if c.client != nil {
			c.client.invalidate(key.Name)
		}
	}
}

// evictLocked invalidates random keys, no more than most, until the table is within its limit. It reports whether it is.
func (t *Tracker) evictLocked(most int) (fits bool) {
	limit := int(t.maxKeys.Load())
	for ; limit > 0 && len(t.table.keys) > limit; most-- {
		if most == 0 {
			return false
		}
		t.invalidateLocked(t.table.random(), nil)
	}
	return true
}

// shrink applies a limit that was lowered.
func (t *Tracker) shrink() {
	for fits := false; !fits; {
		t.mu.Lock()
		fits = t.evictLocked(keysPerLock)
		t.mu.Unlock()
	}
}

// expires records when the copies of a key expire. It ignores a key that was invalidated since it was recorded.
func (t *Tracker) expires(key object.KeyRef, at int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k := t.table.keys[string(key.Name)]; k != nil {
		t.table.expire(k, at)
	}
}

// invalidateLocked invalidates the copies of a key. A client is notified once, until it reads the key again.
//
// The writer, a client with NOLOOP, is not notified and so keeps its entry. The entry may belong to a read that follows the write in a
// pipeline or transaction, since reads are recorded before they begin.
func (t *Tracker) invalidateLocked(k *trackedKey, writer *clientCache) {
	for _, c := range slices.Backward(k.caches) { // remove fills the gap from the end
		if c == writer {
			continue
		}
		t.table.remove(c, k)
		if c.client != nil {
			c.client.invalidate([]byte(k.name))
		}
	}
}

// invalidateAll empties the caches of all clients.
func (t *Tracker) invalidateAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.table = table{}
	for c := range t.caches {
		if c.client == nil {
			clear(c.keys) // remove is ranging over this map
			continue
		}
		c.keys = nil
		c.client.invalidate(nil)
	}
}

// invalidateIf invalidates the keys for which fn is true. It empties the caches of clients with BCAST, because their keys
// are not known.
func (t *Tracker) invalidateIf(fn func(key object.KeyRef) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.broadcasts {
		c.client.invalidate(nil)
	}
	for name, k := range t.table.keys {
		for db := range k.dbs.All() {
			if fn(object.KeyRef{DB: db, Name: []byte(name)}) {
				t.invalidateLocked(k, nil)
				break
			}
		}
	}
}

// invalidateExpired invalidates the keys that have expired by now, in ms since the Unix epoch.
func (t *Tracker) invalidateExpired(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k := t.table.expired(now); k != nil; k = t.table.expired(now) {
		t.invalidateLocked(k, nil)
	}
}

// Stats are the sizes of a Tracker.
type Stats struct {
	Keys     int64
	Copies   int64 // pairs of a key and a client
	Expiring int64 // keys with an expiry time
	Prefixes int64 // of clients with BCAST
}

// Stats returns the current sizes.
func (t *Tracker) Stats() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := Stats{Keys: int64(len(t.table.keys)), Copies: t.table.copies, Expiring: int64(len(t.table.due))}
	for c := range t.broadcasts {
		s.Prefixes += int64(len(c.client.prefixes))
	}
	return s
}
