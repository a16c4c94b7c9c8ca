package tracking

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/routing/topology"
)

// Tracker holds the tracked keys of all clients of a node. Its methods may be called concurrently.
type Tracker struct {
	node     Node
	topology topology.Source
	layout   command.Layout
	seed     maphash.Seed

	limits  limits
	clients atomic.Int32
	due     atomic.Bool   // Deliver has work
	wake    chan struct{} // signalled when a database was flushed

	subscribers subscribers

	mu         sync.Mutex
	caches     map[*clientCache]struct{}
	broadcasts map[*clientCache]struct{} // the caches with BCAST
	table      table
	changes    changeLog
	replicas   replicas
	flushed    bool                    // a database was flushed, and the clients are not notified yet
	puts       uint64                  // counts the queued invalidations
	unsent     map[*push.Outbox]uint64 // outboxes that may have an invalidation, with puts at the latest
}

// Node is the part of a cluster's node that a Tracker needs. See cluster.Node for the contracts.
type Node interface {
	// NowMillis returns the clock by which keys expire.
	NowMillis() int64
	// Heard reports whether the other nodes still send their writes to this node. It may wait for them.
	Heard() bool
	Ring() *ring.Ring
	SendToWatch(to object.NodeID, body []byte) bool
	FirstExpiry(key object.KeyRef, slot object.Slot) (int64, error)
}

// New returns a tracker without a limit. The caller registers it as the node's cluster.RowWatch, and calls Run.
func New(node Node, source topology.Source, layout command.Layout) *Tracker {
	t := &Tracker{
		node: node, topology: source, layout: layout, seed: maphash.MakeSeed(), wake: make(chan struct{}, 1),
		caches: make(map[*clientCache]struct{}), broadcasts: make(map[*clientCache]struct{}),
		unsent: make(map[*push.Outbox]uint64),
	}
	t.replicas.cluster = node
	t.subscribers.cluster, t.subscribers.limits = node, &t.limits
	return t
}

func (t *Tracker) hash(key []byte) uint64 { return maphash.Bytes(t.seed, key) }

// SetMaxKeys limits the number of tracked keys. Above the limit, random keys are invalidated. 0 turns the limit off.
func (t *Tracker) SetMaxKeys(n int) { t.limits.keys.Store(int64(n)) }

// SetMaxBytes is like SetMaxKeys, for the memory of the tracked keys.
func (t *Tracker) SetMaxBytes(n int64) { t.limits.bytes.Store(n) }

// Clients returns the number of clients that have tracking on.
func (t *Tracker) Clients() int { return int(t.clients.Load()) }

// Watches implements cluster.RowWatch.
func (t *Tracker) Watches() bool { return t.clients.Load() > 0 || t.subscribers.count.Load() > 0 }

// Changed implements cluster.RowWatch.
func (t *Tracker) Changed(keys [][]byte, author any) {
	t.subscribers.changed(keys)
	writer, _ := author.(*Client)
	t.Invalidate(keys, writer)
}

// Invalidate invalidates the copies of keys at this node's clients. writer is the client that has changed them, or nil.
func (t *Tracker) Invalidate(keys [][]byte, writer *Client) {
	if t.clients.Load() == 0 {
		return
	}
	var spared *clientCache
	if writer.NoLoop() {
		spared = writer.cache
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changedLocked(keys, spared)
	for c := range t.broadcasts {
		if c != spared {
			c.client.broadcastLocked(keys)
		}
	}
}

func (t *Tracker) changedLocked(keys [][]byte, spared *clientCache) {
	for _, key := range keys {
		t.changes.add(t.hash(key))
		if k := t.table.keys[string(key)]; k != nil {
			t.invalidateLocked(k, spared)
		}
	}
}

// Flushed implements cluster.RowWatch. Each partition reports a flush, so Deliver joins the reports into few invalidations.
func (t *Tracker) Flushed() {
	t.subscribers.flushed()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.flushed = true
	t.due.Store(true)
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// Receive takes a message of another node's tracker. It never waits.
func (t *Tracker) Receive(from object.NodeID, body []byte) {
	m, ok := parseMessage(body)
	switch {
	case !ok: // the sender notices the gap or the silence
	case m.kind == kindTrack || m.kind == kindPing:
		t.subscribers.receive(from, m)
	default:
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, key := range m.keys {
			t.changedLocked([][]byte{key.Name}, nil)
		}
		if intact := t.replicas.receive(from, m); !intact {
			t.invalidateAllLocked()
		}
	}
}

// Deliver writes the invalidations of all changes so far to their connections. Call it before a reply that may follow such a change:
// the connections of a pool share one cache. Deliver does not wait for a full socket, or for a connection that holds its outbox.
func (t *Tracker) Deliver() {
	if !t.due.Load() {
		return
	}
	t.mu.Lock()
	if t.flushed {
		t.flushed = false
		t.invalidateAllLocked()
	}
	outboxes, puts := slices.AppendSeq(make([]*push.Outbox, 0, 8), maps.Keys(t.unsent)), t.puts
	t.mu.Unlock()
	for _, o := range outboxes {
		o.Deliver()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.unsent, func(_ *push.Outbox, put uint64) bool { return put <= puts })
	t.due.Store(t.flushed || len(t.unsent) > 0)
}

// putLocked queues an invalidation.
func (t *Tracker) putLocked(to *push.Outbox, b []byte) {
	t.puts++
	t.unsent[to] = t.puts
	t.due.Store(true)
	to.Put(b)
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

// remove removes a client and its copies.
func (t *Tracker) remove(c *clientCache) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.client = nil
	delete(t.broadcasts, c)
	t.table.removeAll(c, &t.mu)
	delete(t.caches, c)
	t.clients.Store(int32(len(t.caches)))
	if len(t.caches) == 0 {
		t.table = table{} // a map keeps its memory
		t.replicas.forget()
	}
}

// recordLocked records that the client's present command reads keys. It announces a key to the key's other replicas if this node may miss a
// change, or if the read may run elsewhere.
func (t *Tracker) recordLocked(c *Client, keys []object.KeyRef, elsewhere bool) {
	view, command := t.topology.Topology(), c.open.current // under the mutex, so that the invalidation for a later topology comes later
	var announced []object.KeyRef
	for _, key := range keys {
		hash := t.hash(key.Name)
		switch n := c.open.names[hash]; {
		case n.announcedBy == command:
		case !view.Standalone() && (elsewhere || !t.hearsOf(key, view)):
			announced = append(announced, key)
		default:
			n.unannounced = true
			c.open.names[hash] = n
		}
		t.table.add(c.cache, key)
		t.evictLocked(evictionsPerKey(key))
	}
	if len(announced) == 0 {
		return
	}
	sent := t.replicas.announce(announced, view, t.layout)
	for _, key := range announced {
		hash := t.hash(key.Name)
		n := c.open.names[hash]
		n.announcedBy, n.unannounced = command, n.unannounced || !sent
		c.open.names[hash] = n
		if !sent && !t.hearsOf(key, view) {
			c.invalidateLocked(key.Name)
		}
	}
}

// hearsOf reports whether all writes of a key reach this node's own replica.
func (t *Tracker) hearsOf(key object.KeyRef, view *topology.Topology) bool {
	p := view.Place(t.layout.Slot(key))
	return p.Local && p.Alive == p.Replicas
}

// lateRecorderLocked returns a function that records keys of the client's present command after they were loaded. If a key has changed
// meanwhile, the client may get the old value, so the function invalidates the key instead. It is too late to announce a key, too.
func (t *Tracker) lateRecorderLocked(c *Client) func(object.KeyRef) {
	began, command := t.changes.count, c.open.current
	return func(key object.KeyRef) {
		t.mu.Lock()
		defer t.mu.Unlock()
		if c.cache.client == nil {
			return
		}
		hash := t.hash(key.Name)
		n := c.open.name(hash, command)
		n.unannounced = n.unannounced || n.announcedBy < command
		c.open.names[hash] = n
		if t.changes.changedSince(hash, began) || !n.announced() && !t.hearsOf(key, t.topology.Topology()) {
			c.invalidateLocked(key.Name)
			return
		}
		t.table.add(c.cache, key)
		t.evictLocked(evictionsPerKey(key))
	}
}

// evictLocked invalidates random keys, no more than most, until the table is within its limit. It reports whether it is.
func (t *Tracker) evictLocked(most int) (fits bool) {
	for ; t.table.exceeds(&t.limits); most-- {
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
			c.client.invalidateLocked([]byte(k.name))
		}
	}
}

// invalidateAllLocked empties the caches of all clients.
func (t *Tracker) invalidateAllLocked() {
	t.table = table{}
	t.replicas.forget()
	for c := range t.caches {
		if c.client == nil {
			clear(c.keys) // remove is ranging over this map
			continue
		}
		c.keys = nil
		c.client.invalidateAllLocked()
	}
}

// invalidateIf invalidates the keys for which fn is true. It empties the caches of clients with BCAST, because their keys
// are not known.
func (t *Tracker) invalidateIf(fn func(key object.KeyRef) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.broadcasts {
		c.client.invalidateAllLocked()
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
	Keys     int64 // also those tracked for the clients of other nodes
	Copies   int64 // pairs of a key and a client
	Expiring int64 // keys with an expiry time
	Prefixes int64 // of clients with BCAST
}

// Stats returns the current sizes.
func (t *Tracker) Stats() Stats {
	forPeers := t.subscribers.size()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := Stats{Keys: int64(len(t.table.keys) + forPeers), Copies: t.table.copies, Expiring: int64(len(t.table.due))}
	for c := range t.broadcasts {
		s.Prefixes += int64(len(c.client.prefixes))
	}
	return s
}
