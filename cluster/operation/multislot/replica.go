package multislot

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Replicas is the access to the replicas of all slots: the links to the peers, and this node's own partitions.
type Replicas struct {
	View    *view.View
	Links   Links
	Local   Replica
	Workers *Pool
}

// Links is the part of cluster.Links that this package uses. No method may block.
type Links interface {
	Send(to object.NodeID, m wire.Message) bool
	Crowded(to object.NodeID) bool
}

// Replica answers requests from this node's partitions. Its methods may wait for mutexes and for the disk.
type Replica interface {
	// Read returns the answers to a request, and the batches that must be durable before they count.
	Read(m *wire.MultiRead) (slots []wire.SlotReply, seen []Batch)
	// Step returns the results of a request, and appends the batches that must be durable before they count.
	Step(m *wire.MultiStep, deadline timing.Time, seen []Batch) ([]wire.SlotResult, []Batch)
	// Drop is dynamo.Partition.DropSlot for each drop.
	Drop([]wire.SlotDrop)
	// AwaitDurable reports whether batches become durable by a deadline.
	AwaitDurable(seen []Batch, deadline timing.Time) bool
}

// Batch names a batch that a partition has stored.
type Batch struct {
	Partition int
	Number    uint64
	Syncs     bool // it waits for a sync; only Step sets this
}

// Deadline returns until when the sender of a request waits, if the request arrives now.
func (r *Replicas) Deadline(h *wire.Header) timing.Time {
	return r.View.Time() + timing.Time(h.Budget)*timing.Millisecond
}
