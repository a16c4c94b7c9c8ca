package cluster

import (
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/engine/object"
)

// Evictor returns the part of the node that keeps its data within maxmemory.
func (n *Node) Evictor() *evict.Evictor { return n.evictor }

// evictionHost implements evict.Node: it deletes the keys that the evictor has chosen.
type evictionHost struct {
	view       *view.View
	partitions partitionTable
	writer     backgroundWriter
	expirer    *Expirer            // is notified of a key that had expired already
	evicted    func(object.KeyRef) // is called for any other key
}

func (e *evictionHost) IsPrimary(slot object.Slot) bool { return e.view.IsPrimary(slot) }

func (e *evictionHost) Tombstones(slot object.Slot) (tombstones [object.DBCount]object.Stamp) {
	p := e.partitions.of(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	for db := range tombstones {
		tombstones[db] = p.tombstoneLocked(uint8(db))
	}
	return tombstones
}

func (e *evictionHost) Delete(keys []object.RowKey) []error {
	calls, errs := make([]*Call, len(keys)), make([]error, len(keys))
	for i, k := range keys {
		calls[i] = e.writer.start(k.Slot, &evictOp{keys: [1]object.KeyRef{k.Ref}, slot: k.Slot, host: e})
	}
	e.writer.finish(calls)
	for i, c := range calls {
		errs[i] = c.Err
	}
	return errs
}

// evictOp deletes a key as DEL does.
type evictOp struct {
	keys [1]object.KeyRef
	slot object.Slot
	host *evictionHost

	existed, expired bool // when it was evaluated. If neither, only expired fields were left
}

func (o *evictOp) Reads() object.ReadSet { return object.ReadSet{Keys: o.keys[:]} }

func (o *evictOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) {
	k := &v.Keys[0]
	if o.existed, o.expired = k.Exists(), k.HidesExpired(); o.existed || o.expired || k.Row.HasElements {
		m.Delete(0)
	}
}

func (o *evictOp) Needs() Needs { return Needs{Stored: o} }

func (*evictOp) Outcome() Outcome { return Outcome{} }

// Stored implements dynamo.Storer.
func (o *evictOp) Stored() {
	e, key := o.host, o.keys[0]
	switch {
	case o.expired:
		e.expirer.keyExpired(key)
	case !o.existed:
		e.expirer.fieldsRemoved(e.partitions.of(o.slot), key)
	default:
		e.evicted(key)
	}
}
