package dynamo

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// lender is the primary's part in transactions over several slots. Each step is an operation in the lock queue, so it runs under a ballot
// that leads, and begins again if that ballot ends.
//
//	Lock ──> hold ─┬─ Check ──> Release
//	               ├─ Prepare ──> prepared entry ──> Finish: its rows are applied, or Release: it is dropped
//	               └─ Commit ──> decision, whose rows are applied ──> Forget: it is dropped
type lender struct {
	tx *transactions
	holds
	ballot wire.Ballot // whose prepared entries have holds
}

// adopts gives the entries of a new ballot their holds. It reports whether the ballot was new. REQUIRES: the leader leads.
func (l *lender) adopts(now Time) bool {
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
	l.sweepAt = 0
}

// run does a step whose keys are free.
func (l *lender) run(now Time, op *operation, s *SpanStep) {
	tx := l.tx
	s.Reply, op.txn.ballot = wire.StepReply{Verdict: wire.VerdictDone}, l.ballot
	h, e := l.find(s.ID, op.slot), tx.leader.proposer.FindSpan(s.ID, op.slot)
	if h != nil && h.entry == nil && (h.losses != tx.claim.lossCount() || l.flushed(h)) {
		l.end(h)
		h = nil
	}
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
		waits = l.finish(op, h, e)
	case wire.StepRelease:
		l.release(now, h, e)
	case wire.StepForget:
		l.forget(now, e)
	}
	if !waits {
		tx.ops.succeed(op, 0)
		tx.kick()
	}
}

// intact reports whether the keys of a step have been locked without a gap. Otherwise it sets the verdict.
func intact(s *SpanStep, h *hold) bool {
	if h == nil || h.ticket.op != s.Token || h.entry != nil {
		s.Reply.Verdict = wire.VerdictLost
		return false
	}
	return true
}

// confirm makes the answer wait until a majority has confirmed the ballot. No other leader has committed anything before the step then.
func (l *lender) confirm(op *operation) { op.txn.round = l.tx.leader.proposer.Confirm() }

// lock adds the keys to the hold, and gathers them like a read.
func (l *lender) lock(now Time, op *operation, h *hold) (waits bool) {
	s, t := op.req.spanStep(), op.txn.ticket
	if s.Batch != 0 && l.tx.homes.find(s.Batch, coordinating) == nil {
		l.tx.co.drop(now, op, ErrBatchEnded)
		return true
	}
	if (s.Token != 0 || h != nil && h.entry != nil) && !intact(s, h) {
		return false
	}
	if t.keys = l.lacking(h, op.reads.Keys); !l.queue.free(t.keys) { // the hold has ended since the step was queued
		l.queue.want(t.keys)
		l.tx.kick()
		return true
	}
	issued, ok := l.host.Tick(0, 1)
	if !ok {
		l.tx.co.drop(now, op, ErrClockCeiling)
		return true
	}
	if h == nil {
		h = l.add(s.ID, op.slot, s.Age)
		h.losses, h.home = l.tx.claim.lossCount(), s.Home
	}
	l.give(h, t.keys)
	t.keys, t.granted = nil, true
	h.yieldAt, h.endAt, h.yields = now+Time(s.Patience)*Millisecond, now+Time(s.Lasts)*Millisecond, false
	l.wakeFor(h)
	s.Reply.Token, s.Reply.First, s.Reply.Disowned = h.ticket.op, l.place.first, l.disowned
	s.Reply.Lender = object.Stamp{HLC: issued, Node: l.opts.ID, Inc: l.opts.Inc}
	s.Reply.Rival = op.txn.rival
	if len(s.Keys) == 0 {
		return false
	}
	level, _ := l.tx.levels(op.req)
	if err := l.tx.co.beginGather(now, op, level); err != nil {
		l.tx.co.drop(now, op, err)
	}
	return true
}

func (l *lender) check(op *operation, h *hold) {
	s := op.req.spanStep()
	if !intact(s, h) {
		return
	}
	if h.checked = true; s.Last {
		l.end(h)
	}
	l.confirm(op)
}

// stage adds the entry of a step to the register. It ends the operation if the register or the disks are full.
func (l *lender) stage(now Time, op *operation, h *hold) bool {
	s, p := op.req.spanStep(), l.tx.leader.proposer
	err := reserve{l.env}.admit(op.req, s.Frees)
	if err == nil && !p.Add(s.Entry, 0, maxSendBytes) {
		err = ErrOverloaded
	}
	if err != nil {
		l.end(h)
		l.tx.co.drop(now, op, err)
		return false
	}
	h.entry, h.notes, h.doubtAt = p.FindSpan(s.ID, op.slot), slices.Clone(s.Notes), now+doubtAfter+Time(s.Delay)*Millisecond
	l.tx.ops.extend(op, 2*workOfRows(s.Entry.Rows).Time())
	l.wakeFor(h)
	return true
}

func (l *lender) prepare(now Time, op *operation, h *hold, e *register.Proposal) (waits bool) {
	s := op.req.spanStep()
	switch {
	case e != nil: // the step is repeated
	case l.tx.voter.paused(): // to wait would keep the transaction's other entries in their registers
		s.Reply.Verdict = wire.VerdictLost
		return false
	case !intact(s, h):
		return false
	case !l.stage(now, op, h):
		return true
	}
	s.Reply.Enough = l.tx.commitMeets(op.req)
	l.confirm(op) // that round has the entry
	return false
}

// decide commits a transaction at its home slot, or says what has become of it. Without its hold it can never be committed.
func (l *lender) decide(now Time, op *operation, h *hold, e *register.Proposal) (waits bool) {
	s := op.req.spanStep()
	switch {
	case e != nil:
		s.Reply.Verdict, op.txn.awaits = wire.VerdictSettled, e
	case s.Kind == wire.StepCommit && !l.tx.voter.paused() && intact(s, h):
		signed := l.tx.homes.sign(now, s)
		if !signed {
			l.abort(op, h)
			return false
		}
		if l.stage(now, op, h) {
			l.sweepAt = cmp.Or(l.sweepAt, now+doubtAfter) // a stream of commits must not put it off
			l.agenda.wake(l.sweepAt)
			l.answerOnApply(op, h)
		}
		return true
	case s.Kind == wire.StepOutcome && !s.Last && h != nil && !h.yields && (s.ID.Node == l.opts.ID || l.host.Alive(s.ID.Node)):
		s.Reply.Verdict = wire.VerdictRunning
	default:
		l.abort(op, h)
	}
	return false
}

// abort makes sure that a transaction without a decision never gets one.
func (l *lender) abort(op *operation, h *hold) {
	op.req.spanStep().Reply.Verdict = wire.VerdictLost
	l.end(h)
	l.confirm(op)
}

// answerOnApply leaves the answer to transactions.apply.
func (l *lender) answerOnApply(op *operation, h *hold) {
	h.entry.Op, op.phase, op.txn.notes = op.id, proposing, h.notes
	l.tx.kick()
}

// finish applies a prepared entry. It answers only when a majority has the rows, since the decision may be dropped then. A later leader
// that still adopts the entry learns that it is aborted, and drops it, which is all that is left to do.
func (l *lender) finish(op *operation, h *hold, e *register.Proposal) (waits bool) {
	s := op.req.spanStep()
	if e != nil && e.Undecided() {
		e.Decided = true
		l.tx.ops.extend(op, workOfRows(e.Rows).Time())
		l.answerOnApply(op, h)
		return true
	}
	s.Reply.Verdict, op.txn.awaits = wire.VerdictSettled, e
	l.confirm(op)
	return false
}

func (l *lender) release(now Time, h *hold, e *register.Proposal) {
	switch {
	case e == nil:
		l.end(h)
	case e.Undecided():
		l.end(h)
		l.tx.leader.drop(now, e.Stamp)
		l.tx.leader.proposer.Confirm() // the other owners divert plain operations until they have dropped it too
	}
}

func (l *lender) forget(now Time, e *register.Proposal) {
	if e == nil || e.Prepared() {
		return
	}
	if e.Forgotten = true; e.Spread {
		l.tx.leader.drop(now, e.Stamp)
	}
}

// needsLeader reports whether the only replica of a partition has to lead its register, because of transactions over several slots.
func (co *coordinator) needsLeader(r *call) bool {
	return !co.alone && (r.spanStep() != nil || r.homeOp() != nil || co.votes && (co.voter.spans() || co.ops.txns.waiting()))
}

// stepAlone does a step on a node that has become standalone. Such a node only settles the entries that it still has.
func (v *voter) stepAlone(r *call, s *SpanStep) (err error) {
	at := slices.IndexFunc(v.entries(), func(e *wire.Entry) bool { return e.Span != nil && e.Span.ID == s.ID && e.Slot == r.Slot })
	s.Reply = wire.StepReply{Verdict: wire.VerdictSettled}
	switch asks := s.Kind == wire.StepCommit || s.Kind == wire.StepOutcome; {
	case v.unsettled():
		err = ErrOverloaded
	case s.Kind < wire.StepCommit, asks && at < 0 && (s.Last || s.Kind == wire.StepCommit): // decisions are not kept for the coordinator here
		s.Reply.Verdict = wire.VerdictAlone
	case asks && at < 0:
		s.Reply.Verdict = wire.VerdictLost
	case !asks && at >= 0 && v.entries()[at].Prepared() == (s.Kind != wire.StepForget):
		e := v.entries()[at]
		if s.Kind == wire.StepFinish {
			err = v.applyAlone(e)
		}
		if err == nil {
			v.keepAlone(func(o *wire.Entry) bool { return o.Stamp != e.Stamp })
		}
	}
	return err
}
