package server

import (
	"hash/maphash"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/topology"
)

// tracker knows which clients keep copies of which keys, and tells them when a copy may be out of date (CLIENT TRACKING).
//
// A key is noted before the read begins, since the node may load a row long before it evaluates the read. The client holds its turn from then
// until the reply is written, so an invalidation never overtakes the value that it is about. A script's keys are known only when it
// reads them, so they are noted then, and checked for changes since the script began.
//
// A replica that other nodes cannot reach, or do not use, hears of changes late. So clients are told to forget everything when the ring or the
// liveness of a node changes, and once a second what they have read of slots with a replica that is away; or all that they have read, while
// another node takes this one for dead.
type tracker struct {
	srv     *Server
	clients atomic.Int32
	flushed chan struct{} // signalled when everything must be forgotten

	mu      sync.Mutex
	caches  map[*clientCache]struct{}
	casters map[*clientCache]struct{} // those of caches with BCAST
	table   trackTable
	changes changeLog
}

func newTracker(s *Server) *tracker {
	t := &tracker{srv: s, flushed: make(chan struct{}, 1), caches: make(map[*clientCache]struct{}), casters: make(map[*clientCache]struct{})}
	t.changes.seed = maphash.MakeSeed()
	s.node.WatchRows(t)
	return t
}

// Watches implements cluster.RowWatch.
func (t *tracker) Watches() bool { return t.clients.Load() > 0 }

// Changed implements cluster.RowWatch.
func (t *tracker) Changed(keys [][]byte, by any) {
	var writer *clientCache
	if s, ok := by.(*step); ok && s.writer != nil {
		writer = s.writer.cache
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		t.changes.add(key)
		if k := t.table.keys[string(key)]; k != nil {
			t.forgetLocked(k, writer)
		}
	}
	for c := range t.casters {
		if c != writer {
			c.follower.broadcast(keys)
		}
	}
}

// Flushed implements cluster.RowWatch. A flush clears many partitions, so it is told by the tracker's own goroutine.
func (t *tracker) Flushed() {
	select {
	case t.flushed <- struct{}{}:
	default:
	}
}

// follow adds a client, or gives it other options. The keys that it has read stay tracked.
func (t *tracker) follow(f *follower) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f.cache.follower = f
	t.caches[f.cache] = struct{}{}
	if f.bcast {
		t.casters[f.cache] = struct{}{}
	}
	t.clients.Store(int32(len(t.caches)))
}

// trackerBatch is how many keys are removed at a time. Writes wait for the tracker's mutex meanwhile.
const trackerBatch = 1024

// leave removes a client and its copies.
func (t *tracker) leave(c *clientCache) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.follower = nil
	delete(t.casters, c)
	removed := 0
	for k := range c.keys {
		t.table.remove(c, k)
		if removed++; removed%trackerBatch == 0 {
			t.mu.Unlock()
			runtime.Gosched()
			t.mu.Lock()
		}
	}
	delete(t.caches, c)
	t.clients.Store(int32(len(t.caches)))
	if len(t.caches) == 0 {
		t.table = trackTable{} // a map keeps its memory
	}
}

// note records that a client gets a copy of a key.
func (t *tracker) note(c *clientCache, key object.KeyRef) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.noteLocked(c, key)
}

func (t *tracker) noteLocked(c *clientCache, key object.KeyRef) {
	if c.follower != nil {
		t.table.add(c, key)
		t.evictLocked(1)
	}
}

// noteFromNow returns note for keys that are known only after they were loaded. If such a key has changed since this call, the client
// may get the old value, and is told to forget it.
func (t *tracker) noteFromNow(c *clientCache) func(object.KeyRef) {
	t.mu.Lock()
	defer t.mu.Unlock()
	began := t.changes.count
	return func(key object.KeyRef) {
		t.mu.Lock()
		defer t.mu.Unlock()
		if !t.changes.changedSince(key.Name, began) {
			t.noteLocked(c, key)
		} else if c.follower != nil {
			c.follower.invalidate(key.Name)
		}
	}
}

// evictLocked invalidates up to so many random keys while the table is above its limit, and reports whether it fits now.
func (t *tracker) evictLocked(most int) (fits bool) {
	limit := t.srv.live.Load().TrackingMaxKeys
	for ; limit > 0 && len(t.table.keys) > limit; most-- {
		if most == 0 {
			return false
		}
		t.forgetLocked(t.table.random(), nil)
	}
	return true
}

// shrink applies a limit that was lowered.
func (t *tracker) shrink() {
	for fits := false; !fits; {
		t.mu.Lock()
		fits = t.evictLocked(trackerBatch)
		t.mu.Unlock()
	}
}

// expires records when the copies of a key become void. A key that nobody keeps any more has changed since it was noted.
func (t *tracker) expires(key object.KeyRef, at int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k := t.table.keys[string(key.Name)]; k != nil {
		t.table.expire(k, at)
	}
}

// forgetLocked invalidates the copies of a key. A client is notified once, until it reads the key again.
//
// The writer, a client with NOLOOP, is not notified and so keeps its entry. The entry may belong to a read that follows the write in a
// pipeline or transaction, since reads are noted before they begin.
func (t *tracker) forgetLocked(k *trackedKey, writer *clientCache) {
	for _, c := range slices.Backward(k.caches) { // remove fills the gap from the end
		if c == writer {
			continue
		}
		t.table.remove(c, k)
		if c.follower != nil {
			c.follower.invalidate([]byte(k.name))
		}
	}
}

// forgetAll tells all clients to forget everything.
func (t *tracker) forgetAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.table = trackTable{}
	for c := range t.caches {
		if c.follower == nil {
			clear(c.keys) // leave is ranging over this map
			continue
		}
		c.keys = nil
		c.follower.invalidate(nil)
	}
}

// forgetIf tells clients to forget the keys for which fn is true. Clients with BCAST forget everything, since it is not known what they
// have read.
func (t *tracker) forgetIf(fn func(key object.KeyRef) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.casters {
		c.follower.invalidate(nil)
	}
	for name, k := range t.table.keys {
		for db := range k.dbs.All() {
			if fn(object.KeyRef{DB: db, Name: []byte(name)}) {
				t.forgetLocked(k, nil)
				break
			}
		}
	}
}

// forgetExpired tells clients to forget keys that have expired.
func (t *tracker) forgetExpired(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k := t.table.expired(now); k != nil; k = t.table.expired(now) {
		t.forgetLocked(k, nil)
	}
}

// figures returns the numbers of keys, copies and prefixes.
func (t *tracker) figures() (keys, copies, prefixes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.casters {
		prefixes += int64(len(c.follower.prefixes))
	}
	return int64(len(t.table.keys)), t.table.copies, prefixes
}

const (
	trackerTick = 50 * time.Millisecond
	// doubtEvery is how often clients are told to forget keys of which a replica is away.
	doubtEvery = time.Second
)

// run looks for what makes copies void beside changes of rows, until the server closes.
func (t *tracker) run() {
	tick := time.NewTicker(trackerTick)
	defer tick.Stop()
	ring := t.srv.topology()
	doubted := t.srv.nanos()
	for {
		select {
		case <-t.srv.closed:
			return
		case <-t.flushed:
			t.forgetAll()
			continue
		case <-tick.C:
		}
		now := t.srv.topology()
		changed := now.Version != ring.Version
		ring = now
		if !t.Watches() {
			continue
		}
		if changed {
			t.forgetAll()
			t.endPartial(now)
		}
		t.shrink()
		t.forgetExpired(t.srv.node.NowMillis())
		if at := t.srv.nanos(); at-doubted >= int64(doubtEvery) {
			doubted = at
			if now.Alive() < len(now.Members) {
				t.forgetIf(func(key object.KeyRef) bool {
					p := now.Place(t.srv.opt.Layout.Slot(key))
					return p.Alive < p.Replicas
				})
			}
		}
	}
}

// runDoubts asks other nodes once a second whether they use this one, until the server closes.
func (t *tracker) runDoubts() {
	t.srv.every(doubtEvery, func() {
		if t.Watches() && !t.srv.node.Heard() {
			t.forgetIf(func(object.KeyRef) bool { return true })
		}
	})
}

// endPartial disconnects clients with BCAST to which this node can no longer tell of all keys that they count on.
func (t *tracker) endPartial(ring *topology.Topology) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.casters {
		if f := c.follower; f.whole && !ring.HoldsAll() {
			f.session.kill()
		}
	}
}

// follower is a client with CLIENT TRACKING. It is replaced, not changed, when the client chooses other options.
type follower struct {
	session  *session // the client itself
	to       *session // who is told; nil: the client itself
	id       int64    // of to
	bcast    bool
	prefixes []string // of bcast; the empty one stands for all keys
	whole    bool     // bcast, and the client counts on this node for the keys of the whole ring
	broken   atomic.Bool

	cache *clientCache // its fields are guarded by the tracker
}

// broadcast tells a client with BCAST to forget the keys that have its prefixes: in one message for each prefix, as Redis does.
func (f *follower) broadcast(keys [][]byte) {
	for _, prefix := range f.prefixes {
		var names []resp.Value
		for _, key := range keys {
			if len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix {
				names = append(names, resp.Bulk(key))
			}
		}
		if len(names) > 0 {
			f.push(resp.Array(names...))
		}
	}
}

// invalidationChannel is what RESP2 clients subscribe to for the invalidations of other connections.
const invalidationChannel = "__redis__:invalidate"

// invalidate tells the client to forget a key, or all with nil. It never waits.
func (f *follower) invalidate(key []byte) {
	if key == nil {
		f.push(resp.Nil())
	} else {
		f.push(resp.Array(resp.Bulk(key)))
	}
}

// push sends one invalidation message. It never waits.
func (f *follower) push(keys resp.Value) {
	to := f.session
	if f.to != nil {
		to = f.to
		if to.conn.Ended() {
			f.breakOff()
			return
		}
	}
	o := to.out.box.Load()
	proto := int(to.shownRES.Load())
	if o == nil || proto == 2 && (f.to == nil || !to.listening()) {
		return
	}
	push := resp.Push(resp.BulkString("invalidate"), keys)
	if proto == 2 {
		push = resp.Push(resp.BulkString("message"), resp.BulkString(invalidationChannel), keys)
	}
	o.put(push.AppendTo(nil, proto))
}

// breakOff tells the client that the connection which was told for it has ended.
func (f *follower) breakOff() {
	f.broken.Store(true)
	if o := f.session.out.box.Load(); o != nil && f.session.shownRES.Load() == 3 {
		o.put(resp.Push(resp.BulkString("tracking-redir-broken"), resp.Int(f.id)).AppendTo(nil, 3))
	}
}
