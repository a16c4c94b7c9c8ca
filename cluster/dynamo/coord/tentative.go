package coord

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
)

// A blind write at QUORUM or above is tentative: the primary offers it to the followers, and stores it only when one of them has.
// Stored rows cannot be taken back, and a primary cannot know that it is still the primary:
//
//	a  stamps SET x 0, and pauses
//	b  takes over, and answers INCR x with 101
//	a  resumes. If its rows spread now, x is 1
//
// So the write is in no store unless a follower has acknowledged it:
//
//	offered ─┬─ a follower acknowledges ──> the primary stores it, and goes on as with any stored write
//	         ├─ all followers refuse ──> it runs as a transaction
//	         └─ a follower fails without a verdict ──> TIMEOUT; the recovery of a transaction finds the outcome
//
// The keys stay locked until then. See docs/design/replication.md#a-blind-write.

// offer sends the rows of an evaluated write to the live followers.
func (co *Coordinator) offer(now timing.Time, op *inflight.Op, send []bool) {
	r := op.Req
	m := &wire.Write{Slot: op.Slot, Stamp: op.Replicate.Stamp, Last: op.Last(), Record: r.Exec.Record, Frees: !r.Exec.AddsData()}
	for i, ref := range op.Reads.Keys {
		if send[i] {
			m.Rows = op.AppendSent(m.Rows, i, ref, nil)
		}
	}
	co.ops.Storing = nil
	co.ops.List(op)
	co.ops.Extend(op, timing.WorkOfRows(m.Rows).Time())
	m.Header = co.Out.Header(op.ID, op.Budget(now))
	MakeTentative(m, co.Env, r.Try(), new(wire.Receipt), r.Op)
	co.BeginOffer(op, m, 0)
	for i, id := range op.IDs[:op.Replicas] {
		switch {
		case i == op.Self, op.Tally.Failed(i):
		case co.hints.Spares(id) && healthySuffice(op, co.Env):
			op.Replicate.Spared |= 1 << i
			op.Replicate.SparedTo = now + askSickAfter
			co.Agenda.Wake(op.Replicate.SparedTo)
		default:
			op.Tentative.Waiting |= 1 << i
			co.Out.Send(id, m)
		}
	}
}

// MakeTentative completes the message of a tentative write, which has its header and its stamps. try is zero for this node's own client.
// The message keeps receipt.
func MakeTentative(m *wire.Write, en *local.Env, try request.Try, receipt *wire.Receipt, op request.Op) {
	m.Reason, m.Tell, m.Guarded = wire.ReasonClient, true, true
	if try.Born != 0 {
		receipt.Origin = try.Origin
		receipt.Reply = op.Needs().Forward.AppendReply(receipt.Reply)
		m.Born, m.Receipt = try.Born, receipt
	} else { // the reply stays in the operation
		receipt.Origin = wire.Origin{Node: en.Opts.ID, Inc: en.Opts.Inc, ID: m.ID}
		m.Born, m.Receipt = m.Stamp.HLC-1, receipt
	}
}

// BeginOffer puts an operation into the phase Offering. waiting are the followers that were sent its write.
func (co *Coordinator) BeginOffer(op *inflight.Op, m *wire.Write, waiting inflight.NodeSet) {
	op.Phase = inflight.Offering
	op.Replicate.Sent = m
	op.Tentative = inflight.Tentative{Try: TryOf(m), Keys: slices.Clone(op.Reads.Keys), Since: co.Place.Since, Waiting: waiting}
	co.ops.Offered = append(co.ops.Offered, op)
}

// TryOf returns the name of a tentative write.
func TryOf(m *wire.Write) request.Try {
	try := request.Try{Try: wire.Try{Born: m.Born}}
	if m.Receipt != nil {
		try.Origin = m.Receipt.Origin
	}
	return try
}

// Decided returns the message that brings a tentative write to further replicas, once a follower has stored it.
func Decided(offered *wire.Write) *wire.Write {
	m := *offered
	m.Born = 0
	m.Tell, m.Guarded = false, false
	return &m
}

// receiveVerdict takes the reply of follower i to a tentative write.
func (co *Coordinator) receiveVerdict(now timing.Time, op *inflight.Op, i int, m *wire.WriteReply) {
	switch {
	case m.Status == wire.StatusOK:
		co.decide(now, op, i)
	case m.Status == wire.StatusLocked:
		op.Tentative.Waiting &^= 1 << i
		op.Role.Locked(now, op)
		co.endIfUnanswered(now, op)
	case m.Status != wire.StatusEpoch:
		co.offerFailed(now, op, i)
	case !co.Out.Outdated(op.IDs[i], &m.Header, m.Status): // that follower is behind, and will not be for long
		op.Tentative.AgainAt = now + timing.VoteAgainAfter
		co.Agenda.Wake(op.Tentative.AgainAt)
	}
}

// offerFailed stops waiting for the verdict of follower i.
func (co *Coordinator) offerFailed(now timing.Time, op *inflight.Op, i int) {
	t := &op.Tentative
	t.Unknown = t.Unknown || t.Waiting.Has(i)
	t.Waiting &^= 1 << i
	op.Replicate.Spared &^= 1 << i
	co.endIfUnanswered(now, op)
}

// endIfUnanswered ends an offer that no follower will acknowledge.
func (co *Coordinator) endIfUnanswered(now timing.Time, op *inflight.Op) {
	switch t := &op.Tentative; {
	case t.Waiting != 0:
	case t.Unknown:
		co.giveUp(op)
	case op.Req == nil:
		co.ops.End(op)
	default:
		co.Stats.Diverted++
		op.Req.Reroute(route.Locked)
		co.dispatcher.BeginAgain(now, op)
	}
}

// giveUp ends an offer whose outcome is unknown. A follower may have the receipt, so this node must not say that the write has none.
func (co *Coordinator) giveUp(op *inflight.Op) {
	co.Receipts.Horizon = max(co.Receipts.Horizon, op.Tentative.Try.Born+1)
	if op.Req != nil {
		co.ops.Timeout(op)
	}
	co.ops.Detach(op)
}

// tickOffer does what is due for an offer. The offer outlasts its client, because a transaction on its keys could miss the only follower
// that has the write.
func (co *Coordinator) tickOffer(now timing.Time, op *inflight.Op) {
	t, r := &op.Tentative, &op.Replicate
	late := op.Ends() <= now && !co.ops.WaitsForBusy(now, op)
	switch {
	case late && op.Req == nil:
		co.giveUp(op)
	case late:
		co.timeOut(op)
		co.ops.Extend(op, now+timing.SpreadTimeout-op.Deadline())
		co.offerAgain(now, op)
	case t.AgainAt != 0 && t.AgainAt <= now:
		co.offerAgain(now, op)
	case r.Spared != 0 && r.SparedTo <= now:
		co.offerTo(now, op, r.Spared)
	}
}

// offerAgain repeats an offer that may be lost, or that was made in an earlier epoch.
func (co *Coordinator) offerAgain(now timing.Time, op *inflight.Op) {
	co.offerTo(now, op, op.Tentative.Waiting|op.Replicate.Spared)
	op.Tentative.AgainAt = now + 2*timing.VoteAgainAfter + timing.WorkOf(op.Replicate.Sent).Time()
	co.Agenda.Wake(op.Due())
}

func (co *Coordinator) offerTo(now timing.Time, op *inflight.Op, followers inflight.NodeSet) {
	m := *op.Replicate.Sent
	m.Epoch, m.Budget = uint64(co.Place.Ring.Epoch()), op.Budget(now) // the replicas judge the write by the clock of its first offer
	for i, id := range op.IDs {
		if followers.Has(i) {
			co.Out.Send(id, &m)
		}
	}
	op.Tentative.Waiting |= followers
	op.Replicate.Spared = 0
}

// decide stores a tentative write that follower i has stored, and sends it to the replicas that will not get it otherwise.
func (co *Coordinator) decide(now timing.Time, op *inflight.Op, i int) {
	m := Decided(op.Replicate.Sent)
	if op.Req != nil {
		co.ops.Resume(op)
	}
	op.Phase = inflight.Awaiting
	op.Tentative.AgainAt = 0
	co.ops.EndOffer(op)
	co.Out.Undo.Decided = op.Replicate.Sent
	co.Opts.Outbox.Replicating(m.Record)
	if err := co.MergeOwnWrite(m); err != nil {
		co.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: op.Tentative.Keys[0], Err: err})
		co.NotStored(op.Replicate.Sent)
	} else {
		co.Out.Undo.Receipted = m
	}
	if op.Req != nil {
		co.Out.Stored(op.Req.Op)
	}
	if co.Place.Since != op.Tentative.Since {
		co.decideInLaterRing(now, op, m, i)
		return
	}
	co.Send(now, op, m, Skip{Stored: 1 << i, Offered: op.Tentative.Waiting})
	if op.Listed && op.Req == nil {
		co.ops.Linger(op)
	}
}

// decideInLaterRing is the end of decide for a write whose partition has other owners by now.
func (co *Coordinator) decideInLaterRing(now timing.Time, op *inflight.Op, m *wire.Write, follower int) {
	op.Replicate.Sent = m
	op.Replicate.Covered = 1<<op.Self | 1<<follower
	op.Ack(follower)
	if co.Place.Self >= 0 {
		co.Out.Hold(co.Out.Applied, local.Held{Op: op.ID, Stored: true})
	}
	co.Switch(now, op)
}

// NotStored counts this node out of its own tentative write, which a follower has stored.
func (co *Coordinator) NotStored(offered *wire.Write) {
	co.Receipts.Horizon = max(co.Receipts.Horizon, offered.Born+1)
	if op := co.ops.Find(offered.ID); op != nil {
		op.Fail(op.Self)
	}
}
