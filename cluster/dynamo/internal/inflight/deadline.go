package inflight

import (
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/dynamo/internal/timing"
	"github.com/rondokv/rondo/cluster/wire"
)

// A deadline moves for three reasons, and never for a small operation on free keys among idle nodes:
//
//   - The operation is large. It gets the Time of its Work when it asks replicas and when it sends rows. A node that waits for the operation,
//     or for a large reply, gets the same time by a NoticeDelay.
//   - An owner of the partition, or this node, is busy with a large step of any operation: see Options.BusyUntil.
//   - The operation waits for keys that other transactions use in turn: see txn/wait.go.

// Resume reports to the driver that this step continues an operation, if the operation is large.
func (ot *Table) Resume(op *Op) {
	w := timing.ArgumentWork(op.Req.Bytes)
	w.Rows = max(w.Rows, len(op.Reads.Keys)+len(op.Reads.Elements))
	if w.Rows >= timing.LargeRows && ot.Opts.Working != nil {
		ot.Opts.Working(ot.Place.Number, w)
	}
}

// Extend moves the deadline of an operation back by t, here and at the node that forwarded it.
func (ot *Table) Extend(op *Op, t timing.Time) {
	r := op.Req
	if t == 0 || r != nil && r.FixedDeadline {
		return
	}
	op.Deadline += t
	if r == nil {
		return
	}
	r.Deadline = op.Deadline
	if r.From.Node != 0 {
		ot.Out.SendDelay(r.From.Node, &r.From.Header, t)
	}
}

// Postpone is Extend for an operation that waits for other operations. It also moves the deadlines of the members of a batch. All waits of
// a request together last MaxBusyWait at most.
func (ot *Table) Postpone(op *Op, t timing.Time) {
	r := op.Req
	if t = min(t, timing.MaxBusyWait-op.BusyWait); t <= 0 || !r.MayWait() {
		return
	}
	op.Deadline, op.BusyWait = op.Deadline+t, op.BusyWait+t
	for member := range r.Each {
		member.Deadline, member.BusyWait = member.Deadline+t, member.BusyWait+t
		if member.From.Node != 0 {
			ot.Out.SendDelay(member.From.Node, &member.From.Header, t)
		}
	}
	r.Deadline, r.BusyWait = op.Deadline, op.BusyWait
}

// ReceiveDelay gives an operation the time by which a peer's reply will be late.
func (ot *Table) ReceiveDelay(m *wire.Notice) {
	if m.What != local.NoticeDelay || len(m.Body) < local.DelayLen || m.Asker != ot.Opts.Inc {
		return
	}
	if op := ot.Find(binary.BigEndian.Uint64(m.Body)); op != nil && !op.Replicate.Expired {
		op.Delayed = true
		ot.Extend(op, timing.Time(binary.BigEndian.Uint32(m.Body[8:]))*timing.Millisecond)
	}
}

// WaitsForBusy is called when an operation is out of time. If a node that the operation depends on is busy, it moves the deadline and returns true.
func (ot *Table) WaitsForBusy(now timing.Time, op *Op) bool {
	if op.Req != nil && !op.Req.MayWait() {
		return false
	}
	until := ot.BusyUntil(ot.Opts.ID)
	for _, id := range op.IDs {
		until = max(until, ot.BusyUntil(id))
	}
	until = min(until, op.Deadline+timing.MaxBusyWait-op.BusyWait)
	if until <= now+timing.DeadlineGroup { // an operation may end a group early
		return false
	}
	more := max(until-op.Deadline, 0)
	op.Deadline, op.BusyWait = op.Deadline+more, op.BusyWait+more
	if r := op.Req; r != nil {
		r.Deadline, r.BusyWait = op.Deadline, op.BusyWait
		for _, member := range r.Members {
			member.Deadline = max(member.Deadline, op.Deadline)
		}
	}
	return true
}
