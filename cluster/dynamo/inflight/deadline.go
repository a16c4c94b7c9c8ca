package inflight

import (
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
)

// A deadline moves for three reasons, and never for a small operation on free keys among idle nodes:
//
//   - The operation is large. It gets the Time of its Work when it asks replicas and when it sends rows. A node that waits for the operation,
//     or for a large reply, gets the same time by a NoticeDelay.
//   - An owner of the partition, or this node, is busy with a large step of any operation: see local.Peer.BusyUntil.
//   - The operation waits for keys that other transactions use in turn: see txn/wait.go.

// Resume reports to the driver that this step continues an operation, if the operation is large.
func (ot *Table) Resume(op *Op) {
	w := timing.ArgumentWork(op.Req.Bytes)
	w.Rows = max(w.Rows, len(op.Reads.Keys)+len(op.Reads.Elements))
	if w.Rows >= timing.LargeRows {
		ot.Opts.Working(ot.Place.Number, w)
	}
}

// timeLimit ends an operation for which no client waits.
type timeLimit struct {
	at     timing.Time // 0: the operation has only the deadline of its request
	waited timing.Time // how far at has moved for busy nodes
}

// Deadline returns when the operation's time is up.
func (op *Op) Deadline() timing.Time {
	if op.Req == nil {
		return op.limit.at
	}
	return max(op.Req.Deadline, op.limit.at)
}

// Adopt lets an operation answer a request that another operation has begun. The operation lasts until least, even if the request is late.
// The requests get the same time, so that their drivers wait for the answer.
func (op *Op) Adopt(r *request.Call, least timing.Time) {
	op.Req, op.limit = r, timeLimit{at: least}
	for member := range r.Each {
		member.Postpone(least-member.Deadline, request.ForWork)
	}
}

// DropRequest is for an operation whose request is answered. The operation keeps the time that is left.
func (op *Op) DropRequest() {
	if op.Req != nil {
		op.limit = timeLimit{at: op.Deadline(), waited: op.Req.BusyWait}
	}
	op.Req = nil
}

// postpone lets the operation last up to t longer, and returns how much longer it lasts.
func (op *Op) postpone(t timing.Time, why request.Delay) timing.Time {
	switch {
	case op.Req != nil:
		t = op.Req.Postpone(t, why)
	case why == request.ForWaiting:
		t = min(t, timing.MaxBusyWait-op.limit.waited)
		op.limit.waited += t
	}
	if op.limit.at != 0 {
		op.limit.at += t
	}
	return t
}

// Extend gives an operation time for large work, here and at the node that forwarded it.
func (ot *Table) Extend(op *Op, t timing.Time) {
	if t > 0 {
		ot.announceDelay(op.Req, op.postpone(t, request.ForWork))
	}
}

// Postpone is Extend for an operation that waits for other operations. The members of a batch get the same time.
func (ot *Table) Postpone(op *Op, t timing.Time) {
	t = op.postpone(t, request.ForWaiting)
	ot.announceDelay(op.Req, t)
	for _, member := range op.Req.Members {
		ot.announceDelay(member, member.Postpone(t, request.ForWaiting))
	}
}

// announceDelay notifies the node that has forwarded a request, if any, that the reply will be late by t.
func (ot *Table) announceDelay(r *request.Call, t timing.Time) {
	if t > 0 && r != nil && r.From.Node != 0 {
		ot.Out.SendDelay(r.From.Node, &r.From.Header, t)
	}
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
	until := ot.PeerState(ot.Opts.ID).BusyUntil
	for _, id := range op.IDs {
		until = max(until, ot.PeerState(id).BusyUntil)
	}
	soon := now + timing.DeadlineGroup // an operation may end a group early
	if until <= soon {
		return false
	}
	op.postpone(max(until-op.Deadline(), 0), request.ForWaiting)
	if op.Req != nil {
		for _, member := range op.Req.Members {
			member.Postpone(op.Deadline()-member.Deadline, request.ForWaiting)
		}
	}
	return op.Deadline() > soon
}
