package cluster

import (
	"errors"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Evictor returns the part of the node that keeps its data within maxmemory.
func (n *Node) Evictor() *evict.Evictor { return n.evictor }

func newEvictor(n *Node, o *Options) *evict.Evictor {
	host := newEvictionHost(n)
	e := evict.New(evictorOptions(n, o, host))
	host.evicted = e.Evicted
	return e
}

func evictorOptions(n *Node, o *Options, host evict.Node) evict.Options {
	return evict.Options{
		Node: host, Counts: &n.counts, Rows: n.store, SlotsPerPartition: o.SlotsPerPartition, Now: n.clock.Read, Logger: n.log,
		Secret: n.secret, Cluster: useCarrier{n}, Disk: o.CacheSpace, MayEvict: n.sweeper.Levels.MayEvict,
		Workers: o.Sizes.Evictors, UsesBytes: o.Sizes.UsesBytes, NameBytes: o.Sizes.NameBytes, Exempt: n.outbox.FeedDB,
	}
}

// evictionHost implements evict.Node: it deletes the keys that the evictor has chosen.
type evictionHost struct {
	view       *view.View
	partitions partitionTable
	counts     *keyspace.Counts
	calls      runner
	sweeper    *expiry.Sweeper // is notified of a key that had expired already
	evicted    func()          // is called for any other key
}

func newEvictionHost(n *Node) *evictionHost {
	return &evictionHost{view: n.view, partitions: n.partitions, counts: &n.counts, calls: n, sweeper: n.sweeper}
}

func (e *evictionHost) IsPrimary(slot object.Slot) bool { return e.view.IsPrimary(slot) }

func (e *evictionHost) Tombstones(slot object.Slot) (tombstones object.DBStamps) {
	p := e.partitions.of(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	for db := range uint8(object.DBCount) {
		tombstones.Set(db, p.tombstoneLocked(db))
	}
	return tombstones
}

// Remove implements evict.Node. The victims are dealt to the workers in turn, so that each worker begins with the best victims.
func (e *evictionHost) Remove(victims []evict.Victim, bytes int64) {
	var wanted atomic.Int64
	wanted.Store(bytes)
	workers := (len(victims) + evict.WorkerKeys - 1) / evict.WorkerKeys
	stdx.Parallel(workers, func(i int) { e.removeEvery(workers, victims[i:], &wanted) })
}

// removeEvery removes the victims whose index is a multiple of stride, while bytes are wanted.
func (e *evictionHost) removeEvery(stride int, victims []evict.Victim, wanted *atomic.Int64) {
	most := (len(victims) + stride - 1) / stride
	w, ops := backgroundWriter{node: e.calls, started: make([]*Call, 0, most)}, make([]evictOp, 0, most)
	for i := 0; i < len(victims); i += stride {
		v := &victims[i]
		if v.Spared = wanted.Load() <= 0; !v.Spared {
			ops = append(ops, evictOp{keys: [1]object.KeyRef{v.Key.Ref}, host: e, victim: v, wanted: wanted})
			w.Start(v.Key.Slot, &ops[len(ops)-1], e.sweeper.Levels.OfEviction(v.Key))
		}
	}
	w.Finish(func(i int, err error) {
		switch v := ops[i].victim; {
		case errors.Is(err, request.ErrNotForwardable): // another node acts as the primary, as it does while this node returns
			v.Freed = 0
		case err != nil:
			v.Freed, v.Err = 0, err
		}
	})
}

// RemoveExpired implements evict.Node. Concurrent writes hide freed bytes, so a removed key counts as one byte at least.
func (e *evictionHost) RemoveExpired() int64 {
	bytes, keys := e.counts.Bytes(), e.sweeper.Expirer.Count()
	if !e.sweeper.CatchUp() {
		return 0
	}
	return max(bytes-e.counts.Bytes(), e.sweeper.Expirer.Count()-keys)
}

func evictionPresence(p rows.Presence) evict.Presence {
	return evict.Presence{Stored: p.Stored, Expires: p.Expires}
}

// evictOp deletes a key as DEL does, if the key qualifies and its bytes are still wanted.
type evictOp struct {
	keys   [1]object.KeyRef
	host   *evictionHost
	victim *evict.Victim
	wanted *atomic.Int64 // bytes that the batch has yet to free

	existed, expired bool // when it was evaluated. If neither, only expired fields were left

	value outbox.Value      // of an expired key
	order object.WriteOrder // of the latest evaluation
}

func (o *evictOp) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys[:], Heads: true} }

func (o *evictOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	k, victim := &v.Keys[0], o.victim
	o.order = in.WriteOrder()
	o.wanted.Add(victim.Freed) // an operation may be evaluated again
	size := victim.Size(k)
	if victim.Freed, victim.Spared = 0, !o.claim(size); victim.Spared {
		return
	}
	if victim.Freed = size; size > 0 {
		if o.existed, o.expired = k.Exists(), k.HidesExpired(); o.expired {
			o.value = outbox.LastValue(in, o.keys[0], k)
		}
		m.Delete(0)
	}
}

// claim subtracts a victim's bytes from those that are wanted. It returns false if other workers have freed enough.
func (o *evictOp) claim(bytes int64) bool {
	for wanted := o.wanted.Load(); wanted > 0; wanted = o.wanted.Load() {
		if o.wanted.CompareAndSwap(wanted, wanted-bytes) {
			return true
		}
	}
	return false
}

func (o *evictOp) Needs() request.Needs { return request.Needs{Stored: o, Events: o} }

func (*evictOp) Author() (author any, sole [][]byte) { return nil, nil }

func (*evictOp) Outcome() request.Outcome { return request.Outcome{} }

// Stored implements request.Storer.
func (o *evictOp) Stored() {
	e, key := o.host, o.keys[0]
	switch {
	case o.victim.Freed == 0:
	case o.expired:
		e.sweeper.KeyRemoved(key, o.order)
	case !o.existed:
		e.sweeper.FieldsRemoved(o.victim.Key.Slot, key, o.order)
	default:
		e.evicted()
		e.sweeper.Report(expiry.Removal{Key: key, Cause: expiry.KeyEvicted, Order: o.order})
	}
}

// AddEvents implements Needs.Events.
func (o *evictOp) AddEvents(to *outbox.Events) {
	switch {
	case o.expired:
		to.AddWithValue(outbox.ClassExpired, "expired", o.keys[0], o.value)
	case !o.existed:
		to.AddExpiredFields(o.keys[0], true)
	default:
		to.Add(outbox.ClassEvicted, "evicted", o.keys[0])
	}
}

// useCarrier implements evict.Cluster.
type useCarrier struct{ node *Node }

func (c useCarrier) Alone() bool { return c.node.view.Alone() }

func (c useCarrier) Replicas(slot object.Slot) []ring.NodeID {
	return c.node.view.Ring().Lookup(ring.Slot(slot))
}

func (c useCarrier) SendUses(to object.NodeID, message []byte) {
	switch n := c.node; {
	case to == n.id:
		n.evictor.ReceiveUses(message)
	case n.view.Reachable(to) && !n.links.Crowded(to):
		n.asks.Send(to, 0, ask.Uses, message, 0)
	}
}
