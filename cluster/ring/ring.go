package ring

import (
	"cmp"
	"errors"
	"slices"
)

const (
	// Slots is the number of slots, Redis Cluster's.
	Slots = 16384
	// MaxNodes bounds a ring's members.
	MaxNodes = 1024
	// MaxReplicas bounds N.
	MaxReplicas = 16
	// MaxWeight bounds a node's weight.
	MaxWeight = 1_000_000
	// DefaultSlotsPerPartition makes 1024 partitions.
	DefaultSlotsPerPartition = 16
)

// Errors of arguments; test with errors.Is.
var (
	ErrNoMembers  = errors.New("ring: no members")
	ErrMembers    = errors.New("ring: bad members")
	ErrOptions    = errors.New("ring: bad options")
	ErrPartitions = errors.New("ring: slots per partition are fixed for the life of a ring")
)

type (
	// Slot is 0..16383.
	Slot uint16
	// Partition is a run of contiguous slots, 0..Ring.Partitions()-1.
	Partition uint16
	// NodeID names a node for ever.
	NodeID uint64
	// Epoch numbers rings, from 1.
	Epoch uint64
)

// Node is a member as placement sees it.
type Node struct {
	ID     NodeID `json:"id"`
	Weight uint32 `json:"weight"`         // share of the data relative to the others, 1..MaxWeight
	Rack   string `json:"rack,omitempty"` // empty: a rack of its own. Racks of two datacenters differ, whatever their names
	DC     string `json:"dc,omitempty"`   // empty is a datacenter like any other
}

// Options of a placement.
type Options struct {
	Replicas int // N, 1..MaxReplicas; fewer when there are fewer nodes
	// PerDC is N by datacenter, each of which then places its own; Replicas must be their sum or 0. Datacenters that it does
	// not name hold nothing. Empty: one N, spread over the datacenters.
	PerDC             map[string]int
	SlotsPerPartition int // a power of two, 1..Slots; 0 means the default (Build) or the old ring's (Rebuild)
	// Peers limits with how many nodes a node shares partitions, MinPeers..MaxPeers; 0 means no limit. It is rounded down to a
	// multiple of 2(N-1), but not to 0. With PerDC it counts within each datacenter. Racks and weights may need more peers.
	Peers int

	spared spared
}

// Ring is the immutable placement of one epoch. Safe for any number of readers.
type Ring struct {
	epoch   Epoch
	slots   int // per partition
	shift   uint
	n       int // effective N
	members []Node
	table   []uint16 // n entries a partition: indexes into members
	lists   []NodeID // the same as ids, to hand out
	relaxed []Relaxation
	circles []Circle
	change  *transition // nil: nothing is known but the lists
	nearest bool        // see FallbackRule
}

// Epoch returns the ring's number.
func (r *Ring) Epoch() Epoch { return r.epoch }

// Replicas returns the effective N: the length of every preference list.
func (r *Ring) Replicas() int { return r.n }

// SlotsPerPartition returns the size of a partition.
func (r *Ring) SlotsPerPartition() int { return r.slots }

// Partitions returns how many partitions there are.
func (r *Ring) Partitions() int { return Slots / r.slots }

// Members returns all nodes in order of id. The slice is shared: never change it.
func (r *Ring) Members() []Node { return r.members }

// OneDatacenter reports whether all members are in the same datacenter.
func (r *Ring) OneDatacenter() bool {
	return !slices.ContainsFunc(r.members, func(n Node) bool { return n.DC != r.members[0].DC })
}

// Relaxed returns the placement rules that could not be met in full. Shared: never change it.
func (r *Ring) Relaxed() []Relaxation { return r.relaxed }

// PartitionOf returns the partition of a slot, which must be below Slots.
func (r *Ring) PartitionOf(s Slot) Partition { return Partition(s >> r.shift) }

// PreferenceList returns the replicas of p, the primary first: the list that reads use. While p moves, that is the old list or,
// from Reading on, the new one. The slice is shared: never change it.
func (r *Ring) PreferenceList(p Partition) []NodeID {
	at := int(p) * r.n
	return r.lists[at : at+r.n : at+r.n]
}

// Lookup returns the preference list of a slot.
func (r *Ring) Lookup(s Slot) []NodeID { return r.PreferenceList(r.PartitionOf(s)) }

// Primary returns the first node of p's preference list that is alive; false if none is. It calls alive at most N times.
func (r *Ring) Primary(p Partition, alive func(NodeID) bool) (NodeID, bool) {
	for _, id := range r.PreferenceList(p) {
		if alive(id) {
			return id, true
		}
	}
	return 0, false
}

// Holds reports whether id is on p's preference list.
func (r *Ring) Holds(p Partition, id NodeID) bool {
	return slices.Contains(r.PreferenceList(p), id)
}

// FallbackIter iterates over the fallbacks of one partition. It is a value of a few cache lines, and allocates nothing.
type FallbackIter struct {
	ring *Ring
	at   int // next entry of the table
	todo int // entries that were not examined yet
	left int // nodes that were not found yet
	seen [MaxNodes / 64]uint64
}

// Fallbacks returns the nodes that are on no list of p, each once: those on the preference lists of partitions p+1, p+2, ... in
// order, wrapping around. Nodes that hold nothing are not among them. Under NearestFallbacks there are at most N.
func (r *Ring) Fallbacks(p Partition) FallbackIter {
	it := FallbackIter{ring: r, at: int(p) * r.n, todo: len(r.table), left: len(r.members)}
	for range r.n {
		it.take()
	}
	for _, node := range r.change.other(p) {
		it.see(int(node))
	}
	if r.nearest {
		it.left = min(it.left, r.n)
	}
	return it
}

// take examines one entry, and reports whether its node is new.
func (it *FallbackIter) take() (node int, fresh bool) {
	node = int(it.ring.table[it.at])
	it.todo--
	if it.at++; it.at == len(it.ring.table) {
		it.at = 0
	}
	return node, it.see(node)
}

// see records a node, and reports whether it is new.
func (it *FallbackIter) see(node int) bool {
	bit := uint64(1) << (node % 64)
	if it.seen[node/64]&bit != 0 {
		return false
	}
	it.seen[node/64] |= bit
	it.left--
	return true
}

// Next returns the next fallback, false when there are no more.
func (it *FallbackIter) Next() (NodeID, bool) {
	for it.left > 0 && it.todo > 0 {
		if node, fresh := it.take(); fresh {
			return it.ring.members[node].ID, true
		}
	}
	return 0, false
}

func find(members []Node, id NodeID) (int, bool) {
	return slices.BinarySearchFunc(members, id, func(m Node, id NodeID) int { return cmp.Compare(m.ID, id) })
}

// indexesIn returns the index in members of each of the nodes; hole for a node that is no member.
func indexesIn(members, nodes []Node) []uint16 {
	indexes := make([]uint16, len(nodes))
	for i, n := range nodes {
		indexes[i] = hole
		if k, ok := find(members, n.ID); ok {
			indexes[i] = uint16(k)
		}
	}
	return indexes
}
