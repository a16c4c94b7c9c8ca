package txn

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// lender is the primary's part in transactions over several slots. Each step is an operation in the lock queue, so it runs under a ballot
// that leads, and begins again if that ballot ends.
//
//	Lock ──> hold ─┬─ Check ──> Release
//	               ├─ Prepare ──> prepared entry ──> Finish: its rows are applied, or Release: it is dropped
//	               └─ Commit ──> decision, whose rows are applied ──> Forget: it is dropped
type lender struct {
	tx *Transactions
	holds
	ballot wire.Ballot // whose prepared entries have holds
}

// adopts gives the entries of a new ballot their holds. It reports whether the ballot was new. REQUIRES: the leader leads.
func (l *lender) adopts(now timing.Time) bool {
	p := l.tx.leader.proposer
	if l.ballot == p.Ballot() {
		return false
	}
	l.ballot = p.Ballot()
	l.adopt(now, p)
	return len(l.all) > 0
}

// ballotEnded ends all holds. The next ballot adopts their entries.
func (l *lender) ballotEnded() {
	l.endIf(func(*hold) bool { return true })
	l.sweepAt, l.unsent = 0, nil
}

// dismiss answers some of a coordinator's waiting locks with wire.VerdictLost. A lock for which nobody waits would otherwise become a hold
// that nobody releases. A coordinator that does wait begins again, and keeps its age.
func (l *lender) dismiss(coordinator object.NodeID, chosen func(*locks.Ticket) bool) {
	for _, t := range l.queue.Tickets {
		op := l.tx.holder(t)
		if op == nil || op.Phase != inflight.Queued {
			continue
		}
		s := op.Req.SpanStep()
		if s != nil && s.Kind == wire.StepLock && s.ID.Node == coordinator && chosen(t) {
			s.Reply = wire.StepReply{Verdict: wire.VerdictLost}
			l.tx.ops.Answer(op.Req, nil, 0)
			l.tx.ops.Detach(op)
		}
	}
}

// dismissBehindAbandoned dismisses the locks that have waited for the whole time of a hold of their own coordinator, once that time is up.
//
// A coordinator that takes this node for dead gives up all its locks here, and can send no Release. Each of these locks would block the key
// for the time of a hold, and move the deadlines of the other locks meanwhile.
func (l *lender) dismissBehindAbandoned(now timing.Time) {
	for _, h := range l.all {
		if h.entry != nil || h.yields || now < min(h.yieldAt, h.endAt) {
			continue
		}
		l.dismiss(h.id.Node, func(t *locks.Ticket) bool {
			return t.Op < h.ticket.Op && slices.ContainsFunc(t.Keys, func(k locks.KeyID) bool { return l.owner(k) == h })
		})
	}
}

// run does a step whose keys are free.
func (l *lender) run(now timing.Time, op *inflight.Op, s *request.SpanStep) {
	tx := l.tx
	s.Reply, stateOf(op).ballot = wire.StepReply{Verdict: wire.VerdictDone}, l.ballot
	h, e := l.current(s.ID, op.Slot), tx.leader.proposer.FindSpan(s.ID, op.Slot)
	waits := false
	switch s.Kind {
	case wire.StepLock:
		waits = l.lock(now, op, h)
	case wire.StepCheck:
		l.check(op, h)
	case wire.StepPrepare:
		waits = l.prepare(now, op, h, e)
	case wire.StepCommit, wire.StepOutcome:
		waits = l.decide(now, op, h, e)
	case wire.StepFinish:
		l.sendSoon(now, e)
		waits = l.finish(op, h, e)
	case wire.StepRelease:
		l.release(now, h, e)
	case wire.StepForget:
		l.forget(now, e)
	}
	if !waits {
		tx.ops.Succeed(op, 0)
		tx.Kick()
	}
}

// current returns the hold of a slot, or nil. It ends a hold whose keys may have changed without their locks.
func (l *lender) current(id object.Stamp, slot object.Slot) *hold {
	h := l.find(id, slot)
	if h != nil && h.entry == nil && (h.losses != l.tx.permission.LossCount() || l.flushed(h)) {
		l.end(h)
		l.tx.Kick()
		return nil
	}
	return h
}

// intact reports whether the keys of a step have been locked without a gap. Otherwise it sets the verdict.
func intact(s *request.SpanStep, h *hold) bool {
	if !h.intact(s.Token) {
		s.Reply.Verdict = wire.VerdictLost
		return false
	}
	return true
}

// confirm makes the answer wait until a majority has confirmed the ballot. No other leader has committed anything before the step then.
func (l *lender) confirm(op *inflight.Op) { stateOf(op).round = l.tx.leader.proposer.Confirm() }

// lock adds the keys to the hold. It gathers them like a read, unless they are only overwritten.
func (l *lender) lock(now timing.Time, op *inflight.Op, h *hold) (waits bool) {
	s, t := op.Req.SpanStep(), &stateOf(op).ticket
	if s.Batch != 0 && l.tx.homes.find(s.Batch, inflight.Coordinating) == nil {
		l.tx.dispatcher.Drop(now, op, request.ErrBatchEnded)
		return true
	}
	if (s.Token != 0 || h != nil && h.entry != nil) && !intact(s, h) {
		return false
	}
	if t.Keys = l.lacking(h, op.Reads.Keys); !l.queue.Free(t.Keys) { // the hold has ended since the step was queued
		l.queue.Want(t.Keys)
		l.tx.Kick()
		return true
	}
	issued, ok := l.Host.Tick(0, 1)
	if !ok {
		l.tx.dispatcher.Drop(now, op, request.ErrClockCeiling)
		return true
	}
	if h == nil {
		h = l.begin(s, op.Slot)
	}
	l.give(h, t.Keys)
	t.Keys, t.Granted = nil, true
	l.renew(now, h, s, issued)
	s.Reply.Rival = stateOf(op).rival
	if len(s.Keys) == 0 || l.tx.skipsGather(s, op.Slot, issued) {
		return false
	}
	if err := l.tx.gather(now, op); err != nil {
		l.tx.dispatcher.Drop(now, op, err)
	}
	return true
}

// begin makes the hold of a first lock, without keys.
func (l *lender) begin(s *request.SpanStep, slot object.Slot) *hold {
	h := l.add(s.ID, slot, s.Age)
	h.losses, h.home = l.tx.permission.LossCount(), s.Home
	return h
}

// renew gives a hold the times of a lock, and describes the hold in the reply. issued is a new reading of the clock.
func (l *lender) renew(now timing.Time, h *hold, s *request.SpanStep, issued object.HLC) {
	h.yieldAt, h.endAt, h.yields = now+timing.Time(s.Patience)*timing.Millisecond, now+timing.Time(s.Lasts)*timing.Millisecond, false
	l.wakeFor(h)
	s.Reply.Token, s.Reply.First, s.Reply.Disowned = h.ticket.Op, l.Place.First && !l.Place.NewFirst(), l.Disowned
	s.Reply.Lender = object.Stamp{HLC: issued, Node: l.Opts.ID, Inc: l.Opts.Inc}
}

func (l *lender) check(op *inflight.Op, h *hold) {
	s := op.Req.SpanStep()
	if !intact(s, h) {
		return
	}
	l.checked(h, s.Last)
	l.confirm(op)
}

// checked notes that a hold has passed its check. last is wire.Step.Last.
func (l *lender) checked(h *hold, last bool) {
	h.ticket.Served, h.checked = true, true
	if last {
		l.end(h)
	}
}

// stage adds the entry of a step to the register. It ends the operation if the register or the disks are full.
func (l *lender) stage(now timing.Time, op *inflight.Op, h *hold) bool {
	s, p := op.Req.SpanStep(), l.tx.leader.proposer
	err := cmp.Or(local.Reserve{Env: l.Env}.Admit(op.Req, s.Frees), l.Opts.Outbox.Admit(s.Entry.Record))
	if err == nil && !p.Add(s.Entry, 0, request.MaxSendBytes) {
		err = request.ErrOverloaded
	}
	if err != nil {
		l.end(h)
		l.tx.dispatcher.Drop(now, op, err)
		return false
	}
	l.attach(now, h, p.FindSpan(s.ID, op.Slot), slices.Clone(s.Notes), s.Delay)
	l.tx.ops.Extend(op, 2*timing.WorkOfRows(s.Entry.Rows).Time())
	return true
}

// attach gives a hold its entry. delay is wire.Step.Delay.
func (l *lender) attach(now timing.Time, h *hold, e *register.Proposal, notes []wire.KeyNote, delay uint32) {
	h.ticket.Served = true
	h.entry, h.notes, h.doubtAt = e, notes, now+doubtAfter+timing.Time(delay)*timing.Millisecond
	l.wakeFor(h)
	if !e.Prepared() {
		l.sweepAt = cmp.Or(l.sweepAt, now+doubtAfter) // a stream of commits must not put it off
		l.Agenda.Wake(l.sweepAt)
	}
}

func (l *lender) prepare(now timing.Time, op *inflight.Op, h *hold, e *register.Proposal) (waits bool) {
	s := op.Req.SpanStep()
	switch {
	case e != nil: // the step is repeated
	case l.tx.voter.Paused(): // to wait would keep the transaction's other entries in their registers
		s.Reply.Verdict = wire.VerdictLost
		return false
	case !intact(s, h):
		return false
	case !l.stage(now, op, h):
		return true
	}
	s.Reply.Enough = l.tx.commitMeets(op.Req)
	l.confirm(op) // that round has the entry
	return false
}

// decide commits a transaction at its home slot, or says what has become of it. Without its hold it can never be committed.
func (l *lender) decide(now timing.Time, op *inflight.Op, h *hold, e *register.Proposal) (waits bool) {
	s := op.Req.SpanStep()
	switch {
	case e != nil:
		s.Reply.Verdict, stateOf(op).awaits = wire.VerdictSettled, e
		l.tx.leader.proposer.CountCarried()
		l.sendSoon(now, e)
	case s.Kind == wire.StepCommit && !l.tx.voter.Paused() && intact(s, h):
		signed := l.tx.homes.sign(now, s)
		if !signed {
			l.abort(op, h)
			return false
		}
		if l.stage(now, op, h) {
			l.answerOnApply(op, h)
		}
		return true
	case s.Kind == wire.StepOutcome && !s.Last && l.heldByLiveCoordinator(h, s.ID.Node):
		s.Reply.Verdict = wire.VerdictRunning
	default:
		l.abort(op, h)
	}
	return false
}

// heldByLiveCoordinator reports whether a coordinator has not yielded its keys, and may still commit. h may be nil.
func (l *lender) heldByLiveCoordinator(h *hold, coordinator object.NodeID) bool {
	if h == nil || h.yields {
		return false
	}
	return coordinator == l.Opts.ID || l.Alive(coordinator)
}

// abort makes sure that a transaction without a decision never gets one.
func (l *lender) abort(op *inflight.Op, h *hold) {
	op.Req.SpanStep().Reply.Verdict = wire.VerdictLost
	l.end(h)
	l.confirm(op)
}

// answerOnApply leaves the answer to Transactions.apply.
func (l *lender) answerOnApply(op *inflight.Op, h *hold) {
	h.entry.Op, op.Phase, stateOf(op).notes = op.ID, inflight.Proposing, h.notes
	l.tx.Kick()
}

// finish applies a prepared entry. It answers only when a majority has the rows, since the decision may be dropped then. A later leader
// that still adopts the entry learns that it is aborted, and drops it, which is all that is left to do.
func (l *lender) finish(op *inflight.Op, h *hold, e *register.Proposal) (waits bool) {
	s := op.Req.SpanStep()
	if e != nil && e.Undecided() {
		e.Decide()
		l.tx.ops.Extend(op, timing.WorkOfRows(e.Rows).Time())
		l.answerOnApply(op, h)
		return true
	}
	s.Reply.Verdict, stateOf(op).awaits = wire.VerdictSettled, e
	l.confirm(op)
	return false
}

func (l *lender) release(now timing.Time, h *hold, e *register.Proposal) {
	switch {
	case e == nil:
		l.end(h)
	case e.Undecided():
		l.end(h)
		l.tx.leader.drop(now, e.Stamp)
		l.tx.leader.proposer.Confirm() // the other owners divert plain operations until they have dropped it too
	}
}

func (l *lender) forget(now timing.Time, e *register.Proposal) {
	if e == nil || e.Prepared() {
		return
	}
	if e.Forgotten = true; e.Spread {
		l.tx.leader.drop(now, e.Stamp)
	}
}
