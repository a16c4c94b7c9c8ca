package keyspace

import (
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// moves has a byte for each partition, which is 1 if its usual primary has changed, in the cluster or in a datacenter. It is immutable.
type moves []byte

// movesBetween compares two rings. It returns nil unless all their partitions have the same datacenters, because a partition without a
// replica in a datacenter is listed by the primary of another partition.
func movesBetween(before, after *ring.Ring) moves {
	if before.Partitions() != after.Partitions() {
		return nil
	}
	m, first := make(moves, after.Partitions()), primariesOf(after, 0)
	anyNode := func(_, _ ring.NodeID) bool { return true }
	for i := range m {
		p := ring.Partition(i)
		was, is := primariesOf(before, p), primariesOf(after, p)
		if !maps.EqualFunc(was, first, anyNode) || !maps.EqualFunc(is, first, anyNode) {
			return nil
		}
		if !maps.Equal(was, is) || before.PreferenceList(p)[0] != after.PreferenceList(p)[0] {
			m[i] = 1
		}
	}
	return m
}

// primariesOf returns the first replica of a partition in each datacenter.
func primariesOf(r *ring.Ring, p ring.Partition) map[string]ring.NodeID {
	primaries := map[string]ring.NodeID{}
	for _, id := range slices.Backward(r.PreferenceList(p)) {
		primaries[r.DC(id)] = id
	}
	return primaries
}

// with returns the union of two moves. m may be nil.
func (m moves) with(other moves) moves {
	union := slices.Clone(other)
	for i := range m {
		union[i] |= m[i]
	}
	return union
}

func (m moves) has(v view, slot uint64) bool { return m[v.PartitionOf(ring.Slot(slot))] != 0 }

// include reports whether all wanted partitions have moved.
func (m moves) include(v view, wanted func(slot uint64) bool) bool {
	for slot := uint64(0); slot < object.SlotCount; slot = partitionEnd(v.Ring, slot) {
		if !m.has(v, slot) && wanted(slot) {
			return false
		}
	}
	return true
}
