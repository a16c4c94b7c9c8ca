package keyspace

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// Covers returns a function that reports whether a slot is in a scope, by the ring and the reachable nodes of this moment.
func (k *Keyspace) Covers(scope Scope) func(object.Slot) bool {
	v := k.view()
	return func(slot object.Slot) bool { return v.covers(scope, k.o.ID, uint64(slot)) }
}

func (v view) covers(scope Scope, self object.NodeID, slot uint64) bool {
	return v.server(scope, self, slot) == self
}

// coverageOf returns the coverage of a scope, which follows the view.
func (k *Keyspace) coverageOf(scope Scope) coverage {
	return func(v view, slot uint64) bool { return v.covers(scope, k.o.ID, slot) }
}

// server returns the node in whose scope a slot is, for the clients of self.
func (v view) server(scope Scope, self object.NodeID, slot uint64) object.NodeID {
	switch scope {
	case All:
		return self
	case OwnInDatacenter:
		return v.localPrimary(self, slot)
	}
	return v.primary(slot)
}

// localPrimary returns the node that serves a slot in the datacenter of self. As in the clients' map, a partition without a reachable
// replica there goes to the node of the next partition. So the level decides whether it fails, and it is not skipped silently.
func (v view) localPrimary(self object.NodeID, slot uint64) object.NodeID {
	dc, first := v.DC(ring.NodeID(self)), int(v.PartitionOf(ring.Slot(slot)))
	usable := func(id ring.NodeID) bool { return v.DC(id) == dc && slices.Contains(v.alive, object.NodeID(id)) }
	for i := range v.Partitions() {
		if id, ok := v.preferred(ring.Partition((first+i)%v.Partitions()), usable); ok {
			return object.NodeID(id)
		}
	}
	return self
}
