package keyspace

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// ClientMap says which primaries a cluster client will ask. The zero value is for a client that asks all primaries.
// docs/design/old-maps.md says how each command uses it.
type ClientMap struct {
	// Missing are the primaries that the client's slot map may lack.
	Missing []object.NodeID
	// StandIns are the other primaries, in ascending order. If every primary may be missing, it has one of them.
	StandIns []object.NodeID
}

// coverageOf returns the coverage of a scope, which follows the view. Nodes with the same ClientMap cover each slot once.
func (r Reader) coverageOf(scope Scope) coverage {
	self, m := r.keys.o.ID, r.clientMap()
	if scope == All {
		return nil
	}
	standsIn := func(id ring.NodeID) bool { return slices.Contains(m.StandIns, object.NodeID(id)) }
	return func(v view, slot uint64) bool {
		node := v.server(scope, self, slot)
		if slices.Contains(m.Missing, node) {
			node = cmp.Or(v.first(slot, standsIn), node)
		}
		return node == self
	}
}

// server returns the node in whose scope a slot is, for the clients of self.
func (v view) server(scope Scope, self object.NodeID, slot uint64) object.NodeID {
	if scope == All {
		return self
	}
	if scope == OwnInDatacenter {
		v.cutOff = nil
	}
	inScope := func(id ring.NodeID) bool { return scope == Own || v.DC(id) == v.DC(ring.NodeID(self)) }
	return cmp.Or(v.first(slot, inScope), self)
}

// first returns the preferred replica of a slot among some nodes, or 0. As in the clients' map, a partition without such a reachable
// replica goes to the node of the next partition. So the level decides whether it fails, and it is not skipped silently.
func (v view) first(slot uint64, among func(ring.NodeID) bool) object.NodeID {
	start := int(v.PartitionOf(ring.Slot(slot)))
	usable := func(id ring.NodeID) bool { return among(id) && slices.Contains(v.alive, object.NodeID(id)) }
	for i := range v.Partitions() {
		if id, ok := v.preferred(ring.Partition((start+i)%v.Partitions()), usable); ok {
			return object.NodeID(id)
		}
	}
	return 0
}
