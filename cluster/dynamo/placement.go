package dynamo

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// placement says which nodes own a partition in the current ring, and which of them this node is.
type placement struct {
	number    ring.Partition
	firstSlot object.Slot
	first     bool  // object.Input.First
	other     uint8 // how many owners the other list of a move has; without a move, lead
	ring      *ring.Ring
	since     ring.Epoch      // requests of earlier epochs are refused
	ids       []object.NodeID // the owners: the preference list, then, while the partition moves, those that are on the other list only
	replicas  []quorum.Node   // ids, as writes count them
	looks     []quorum.Node   // ids, as reads count them
	lead      int             // how many of ids are on the preference list: they coordinate, and the first live one is the primary
	self      int             // this node's index in ids; -1: it is no owner
}

// least returns how many owners the shorter list has.
func (pl *placement) least() int { return min(pl.lead, int(pl.other)) }

// most returns how many owners the longer list has.
func (pl *placement) most() int { return max(pl.lead, int(pl.other)) }

// dcOf returns the datacenter of this node, whose id is self.
func (pl *placement) dcOf(self object.NodeID) string {
	if pl.self >= 0 {
		return pl.replicas[pl.self].DC
	}
	return pl.ring.DC(ring.NodeID(self))
}

// set reads the owners from a ring. self is this node's id.
func (pl *placement) set(r *ring.Ring, self object.NodeID) {
	pl.ring = r
	pl.firstSlot = object.Slot(int(pl.number) * r.SlotsPerPartition())
	pl.since, pl.self, pl.lead = r.Since(pl.number), -1, len(r.PreferenceList(pl.number))
	pl.other = uint8(cmp.Or(len(r.Moving(pl.number)), pl.lead))
	pl.replicas, pl.ids, pl.looks = nil, nil, nil
	for i, id := range r.Owners(pl.number) {
		node := quorum.Node{DC: r.DC(id)}
		if i < pl.lead {
			node.Of |= quorum.Before
		}
		if slices.Contains(r.Moving(pl.number), id) {
			node.Of |= quorum.After
		}
		pl.replicas = append(pl.replicas, node)
		if r.Stage() == ring.Reading {
			node.Of &= quorum.Before // the old owners are not asked any more
		}
		pl.looks = append(pl.looks, node)
		pl.ids = append(pl.ids, object.NodeID(id))
		if object.NodeID(id) == self {
			pl.self = i
		}
	}
	// A moving partition has no first node, since nodes hear of the end of the move at different times.
	pl.first = pl.self == 0 && len(r.Moving(pl.number)) == 0
	if slices.Equal(pl.looks, pl.replicas) {
		pl.looks = pl.replicas // fewer lines of the processor's cache
	}
}

// exclusive reports whether an operation needs the claim. Levels below QUORUM promise nothing that two primaries could break.
func (pl *placement) exclusive(r *call) bool {
	return r.inRegister() || r.Write && !r.WriteLevel.Sloppy && r.WriteLevel.Level.Majority(pl.least())
}

// precedes reports whether a node comes before this one on the list.
func (pl *placement) precedes(id object.NodeID) bool {
	i := slices.Index(pl.ids[:pl.lead], id)
	return i >= 0 && (!pl.leads() || i < pl.self)
}

// bounds returns between which engine keys the rows of the partition lie.
func (pl *placement) bounds() (lo, hi []byte) {
	first := uint16(pl.firstSlot)
	return object.AppendSlotKey(nil, first), object.AppendSlotKey(nil, first+uint16(pl.ring.SlotsPerPartition()))
}

// hintRange returns between which engine keys the partition's hints for a node lie.
func (pl *placement) hintRange(target object.NodeID) (lo, hi []byte) {
	lo = object.AppendSlotKey(object.AppendHintPrefix(nil, target), uint16(pl.firstSlot))
	hi = object.AppendSlotKey(object.AppendHintPrefix(nil, target), uint16(pl.firstSlot)+uint16(pl.ring.SlotsPerPartition()))
	return lo, hi
}

// leads reports whether this node is on the preference list: it may coordinate.
func (pl *placement) leads() bool { return pl.self >= 0 && pl.self < pl.lead }

// isMember reports whether a node is on the ring.
func (pl *placement) isMember(id object.NodeID) bool {
	return slices.ContainsFunc(pl.ring.Members(), func(m ring.Node) bool { return m.ID == ring.NodeID(id) })
}

// owns reports whether a node is on either list.
func (pl *placement) owns(id object.NodeID) bool { return slices.Contains(pl.ids, id) }

// A wire.Answer names neither its partition nor its question, so the ID of an Ask holds both.
const (
	claimIDs   = 1 << 63 // marks the questions of a partition's core
	claimShift = 47      // of the partition's number
	roundIDs   = 1 << 46 // marks the questions of rounds and audits. The lower bits number the question
)

// askID returns the ID for a question of the partition.
func (pl *placement) askID(question uint64) uint64 {
	return claimIDs | uint64(pl.number)<<claimShift | question
}

// askedPartition returns the partition in an askID.
func askedPartition(id uint64) ring.Partition { return ring.Partition(id &^ claimIDs >> claimShift) }
