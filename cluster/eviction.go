package cluster

import (
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/engine/object"
)

// Evictor returns the part of the node that keeps its data within maxmemory.
func (n *Node) Evictor() *evict.Evictor { return n.evictor }

// evictedNode implements evict.Node, and keeps these methods out of Node's API.
type evictedNode struct{ n *Node }

func (e evictedNode) IsPrimary(slot object.Slot) bool { return e.n.isPrimary(slot) }

func (e evictedNode) Tombstones(slot object.Slot) (tombstones [object.DBCount]object.Stamp) {
	p := e.n.partitionOf(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	for db := range tombstones {
		tombstones[db] = p.tombstoneLocked(uint8(db))
	}
	return tombstones
}

func (e evictedNode) Delete(keys []object.RowKey) []error {
	calls, errs := make([]*Call, len(keys)), make([]error, len(keys))
	for i, k := range keys {
		c := &Call{aside: true}
		c.Op, c.Slot, c.Write = &evictOp{keys: [1]object.KeyRef{k.Ref}, slot: k.Slot, node: e.n}, k.Slot, true
		e.n.Start(c)
		calls[i] = c
	}
	e.n.Finish(calls)
	for i, c := range calls {
		errs[i] = c.Err
	}
	return errs
}

// evictOp deletes a key as DEL does.
type evictOp struct {
	keys [1]object.KeyRef
	slot object.Slot
	node *Node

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
	n, key := o.node, o.keys[0]
	switch {
	case o.expired:
		n.expirer.keyExpired(key)
	case !o.existed:
		n.expirer.fieldsRemoved(n.partitionOf(o.slot), key)
	default:
		n.evictor.Evicted(key)
	}
}
