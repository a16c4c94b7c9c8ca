package cluster

import "github.com/rondokv/rondo/engine/object"

// Overload is the number of operations and requests that a node has refused or dropped before anything was done.
type Overload struct {
	Crowded uint64 // operations refused because the queues to nodes that they need were full
	Expired uint64 // requests of peers that came after their budget was used up
}

// Overload returns the numbers since the start.
func (n *Node) Overload() Overload {
	crowded, expired := n.overload.Counts()
	return Overload{Crowded: crowded, Expired: expired}
}

// AnyWriteStall reports whether the store of any healthy member waits for a flush or a compaction. That member keeps the writes that it
// receives meanwhile in memory, even if the other replicas make the quorums. It takes no lock.
func (n *Node) AnyWriteStall() bool { return n.busy.AnyStall() }

// WriteStallAt is AnyWriteStall for the replicas of one slot. It does not block.
func (n *Node) WriteStallAt(slot object.Slot) bool { return n.busy.StallAt(slot) }
