package cluster

import (
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/operation"
	"github.com/rondokv/rondo/engine/object"
)

// callHost is the operation.Host of a call in one slot. It locks, waits and reads the clocks, and decides nothing.
type callHost Call

// Begin implements operation.Partition.
func (h *callHost) Begin(now dynamo.Time) {
	h.node.ticker.Standstill.Check(now)
	h.node.partitions.of(h.Slot).begin((*Call)(h), now, h.wallClock())
	h.Present = 0
}

// wallClock returns the present time. A try reads it once at most.
func (h *callHost) wallClock() object.HLC {
	if h.Present == 0 {
		h.Present = h.node.clock.Physical()
	}
	return h.Present
}

// Pending implements operation.Partition.
func (h *callHost) Pending() bool { return h.pending }

// Await implements operation.Partition.
func (h *callHost) Await() {
	e := h.coreRequest
	awaitCores([]*Call{(*Call)(h)}, 0, h.node.Time)
	finished := e.woken() || h.part.hurry(&h.Request, e)
	if finished {
		operation.TakeBack(&h.Request, &e.Request)
		h.pending, h.Finished = false, true
	}
}

// Abandon implements operation.Partition.
func (h *callHost) Abandon() error {
	h.coreRequest.CloseSnapshot()
	h.pending, h.coreRequest = false, nil
	return h.part.late()
}

// Commit implements operation.Disk.
func (h *callHost) Commit() { commitCalls([]*Call{(*Call)(h)}, h.node.commitWaiters) }

// AwaitDurable implements operation.Disk.
func (h *callHost) AwaitDurable() error {
	if !h.several {
		return h.part.await(h.Seq, noDeadline)
	}
	return h.part.await(h.Seq, h.Deadline)
}

// NearCeiling implements operation.Disk. A read of a standalone node takes no stamp.
func (h *callHost) NearCeiling() bool {
	return (h.Write || !h.node.view.Alone()) && !h.node.clock.HasRoom(h.wallClock())
}

// AwaitCeiling implements operation.Disk.
func (h *callHost) AwaitCeiling() error {
	if h.node.view.Alone() {
		return h.node.clock.MakeRoom(hlc.Margin)
	}
	return h.node.ceiling.Await(h.Deadline)
}

// Overloaded implements operation.Obstacles.
func (h *callHost) Overloaded(now dynamo.Time) bool {
	guard := h.node.overload
	return guard.QueuesFull(h.Slot, h.Write, h.ReadLevel, h.WriteLevel) || guard.TooLong(&h.Request, now)
}

// Walk implements operation.Obstacles.
func (h *callHost) Walk() error {
	r := (*Call)(h).request()
	h.node.long.walk(r)
	return r.Err
}

// Fetch implements operation.Obstacles.
func (h *callHost) Fetch() bool { return h.tier != nil && h.tier.fetch((*Call)(h), h.Err) }

// Prepare implements operation.Obstacles.
func (h *callHost) Prepare() {
	h.Present = 0
	(*Call)(h).warm(h.node)
}

// Sleep implements operation.Host.
func (*callHost) Sleep(t dynamo.Time) { time.Sleep(time.Duration(t)) }
