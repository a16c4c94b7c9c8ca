package local

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Placement says which nodes own a partition in the current ring, and which of them this node is.
type Placement struct {
	Number    ring.Partition
	FirstSlot object.Slot
	First     bool  // object.Input.First
	confirmed bool  // this node heads the list, and no other member can still take itself for the first: see confirmFirst
	Other     uint8 // how many owners the other list of a move has; without a move, lead
	Ring      *ring.Ring
	Since     ring.Epoch      // requests of earlier epochs are refused
	IDs       []object.NodeID // the owners: the preference list, then, while the partition moves, those that are on the other list only
	Replicas  []quorum.Node   // ids, as writes count them
	Looks     []quorum.Node   // ids, as reads count them
	Lead      int             // how many of ids are on the preference list: they coordinate, and the first live one is the primary
	Self      int             // this node's index in ids; -1: it is no owner
}

// Least returns how many owners the shorter list has.
func (pl *Placement) Least() int { return min(pl.Lead, int(pl.Other)) }

// Most returns how many owners the longer list has.
func (pl *Placement) Most() int { return max(pl.Lead, int(pl.Other)) }

// MaxDecisiveOwners is the largest number of owners of which two are a majority.
const MaxDecisiveOwners = 3

// TwoDecide reports whether the primary and any other owner are a majority.
func (pl *Placement) TwoDecide() bool {
	return len(pl.IDs) > 1 && len(pl.IDs) <= MaxDecisiveOwners && len(pl.Ring.Moving(pl.Number)) == 0
}

// dcOf returns the datacenter of this node, whose id is self.
func (pl *Placement) dcOf(self object.NodeID) string {
	if pl.Self >= 0 {
		return pl.Replicas[pl.Self].DC
	}
	return pl.Ring.DC(ring.NodeID(self))
}

// set reads the owners from a ring. self is this node's id.
func (pl *Placement) set(r *ring.Ring, self object.NodeID) {
	pl.Ring = r
	pl.FirstSlot = object.Slot(int(pl.Number) * r.SlotsPerPartition())
	pl.Since, pl.Self, pl.Lead = r.Since(pl.Number), -1, len(r.PreferenceList(pl.Number))
	pl.Other = uint8(cmp.Or(len(r.Moving(pl.Number)), pl.Lead))
	pl.Replicas, pl.IDs, pl.Looks = nil, nil, nil
	for i, id := range r.Owners(pl.Number) {
		node := quorum.Node{DC: r.DC(id)}
		if i < pl.Lead {
			node.Of |= quorum.Before
		}
		if slices.Contains(r.Moving(pl.Number), id) {
			node.Of |= quorum.After
		}
		pl.Replicas = append(pl.Replicas, node)
		if r.Stage() == ring.Reading {
			node.Of &= quorum.Before // the old owners are not asked any more
		}
		pl.Looks = append(pl.Looks, node)
		pl.IDs = append(pl.IDs, object.NodeID(id))
		if object.NodeID(id) == self {
			pl.Self = i
		}
	}
	// A moving partition has no first node, since nodes hear of the end of the move at different times.
	pl.First = pl.Self == 0 && len(r.Moving(pl.Number)) == 0
	if slices.Equal(pl.Looks, pl.Replicas) {
		pl.Looks = pl.Replicas // fewer lines of the processor's cache
	}
}

// confirmFirst is called after a change of the ring or of Mark.Drained. A move does not wait for a node that seems dead, so the former first
// node may still write in its old epoch. A purging round proves that all members have left that epoch, and brings their rows here.
// The proof lasts while this node heads the list, because a successor's round needs this node too.
func (pl *Placement) confirmFirst(drained ring.Epoch) {
	const founding = 1
	pl.confirmed = pl.Self == 0 && (pl.confirmed || pl.Ring.Since(pl.Number) <= max(drained, founding) || len(pl.Ring.Members()) == 1)
}

// NewFirst returns object.Input.NewFirst.
func (pl *Placement) NewFirst() bool { return pl.First && !pl.confirmed }

// NeedsPermission reports whether an operation needs the permission to write. Levels below QUORUM promise nothing that two primaries could break.
func (pl *Placement) NeedsPermission(r *request.Call) bool {
	return r.InRegister() || r.Write && !r.WriteLevel.Sloppy && r.WriteLevel.Level.Majority(pl.Least())
}

// Precedes reports whether a node comes before this one on the list.
func (pl *Placement) Precedes(id object.NodeID) bool {
	i := slices.Index(pl.IDs[:pl.Lead], id)
	return i >= 0 && (!pl.Leads() || i < pl.Self)
}

// Bounds returns between which engine keys the rows of the partition lie.
func (pl *Placement) Bounds() (lo, hi []byte) {
	first := uint16(pl.FirstSlot)
	return object.AppendSlotKey(nil, first), object.AppendSlotKey(nil, first+uint16(pl.Ring.SlotsPerPartition()))
}

// Span is Bounds as a span.
func (pl *Placement) Span() object.Span {
	lo, hi := pl.Bounds()
	return object.Span{Lo: lo, Hi: hi}
}

// HintRange returns between which engine keys the partition's hints for a node lie.
func (pl *Placement) HintRange(target object.NodeID) (lo, hi []byte) {
	lo = object.AppendSlotKey(object.AppendHintPrefix(nil, target), uint16(pl.FirstSlot))
	hi = object.AppendSlotKey(object.AppendHintPrefix(nil, target), uint16(pl.FirstSlot)+uint16(pl.Ring.SlotsPerPartition()))
	return lo, hi
}

// Leads reports whether this node is on the preference list: it may coordinate.
func (pl *Placement) Leads() bool { return pl.Self >= 0 && pl.Self < pl.Lead }

// IsMember reports whether a node is on the ring.
func (pl *Placement) IsMember(id object.NodeID) bool {
	return slices.ContainsFunc(pl.Ring.Members(), func(m ring.Node) bool { return m.ID == ring.NodeID(id) })
}

// Owns reports whether a node is on either list.
func (pl *Placement) Owns(id object.NodeID) bool { return slices.Contains(pl.IDs, id) }

// Participants returns the owners and the fallbacks that may keep hints.
func (pl *Placement) Participants() (ids []object.NodeID) {
	for _, id := range pl.Ring.Participants(pl.Number) {
		ids = append(ids, object.NodeID(id))
	}
	return ids
}

// Excludes reports whether a node must take no hints, because rounds would not wait for their delivery.
func (pl *Placement) Excludes(id object.NodeID) bool {
	return pl.Ring.Excludes(pl.Number, ring.NodeID(id))
}

// BeingLoaded reports whether any node loads the partition in this epoch.
func (pl *Placement) BeingLoaded() bool { return len(pl.Ring.Loaders(pl.Number)) > 0 }

// Changes reports whether the plan under way gives the partition another list.
func (pl *Placement) Changes() bool { return pl.BeingLoaded() || len(pl.Ring.Moving(pl.Number)) > 0 }

// Loads reports whether a node loads the partition in this epoch.
func (pl *Placement) Loads(id object.NodeID) bool {
	return slices.Contains(pl.Ring.Loaders(pl.Number), ring.NodeID(id))
}

// A wire.Answer names neither its partition nor its question, so the ID of an Ask holds both.
const (
	AskIDs   = 1 << 63 // marks the questions of a partition's core
	askShift = 47      // of the partition's number
	RoundIDs = 1 << 46 // marks the questions of rounds and audits. The lower bits number the question
)

// AskID returns the ID for a question of the partition.
func (pl *Placement) AskID(question uint64) uint64 {
	return AskIDs | uint64(pl.Number)<<askShift | question
}

// AskedPartition returns the partition in an AskID.
func AskedPartition(id uint64) ring.Partition { return ring.Partition(id &^ AskIDs >> askShift) }
