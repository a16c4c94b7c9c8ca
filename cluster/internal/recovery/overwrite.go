package recovery

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/engine/object"
)

// overwrite is the recovery of a write that only replaces or removes what it names. A run is the first try, or a repeat, that has timed out.
type overwrite struct {
	*Machine
	runs  []dynamo.Attempt
	limit object.HLC       // no run has a later stamp
	first *receipt.Receipt // of the latest run that has one
	found bool             // that is the latest run of all
}

// recoverOverwrite completes an overwrite. The call keeps its timeout if that fails.
func (m *Machine) recoverOverwrite(timeout *dynamo.TimeoutError) {
	m.end = m.view.Time() + patience*m.view.Timeout
	o, ran := overwrite{Machine: m}, dynamo.ForwardedOp(m.call.Op)
	for {
		traced := o.trace(timeout, ran)
		if !traced {
			m.note(RepeatFailed)
			return
		}
		if m.call.Op.Abandoned() {
			m.note(ClientGone)
			return
		}
		second := m.call.Op.Repeat(o.runs[0].After, o.first)
		err := o.repeat(second)
		if err == nil && second.Decided() {
			m.note(Repeated)
			m.call.Op.TakeReply(second.AppendReply(nil))
			m.call.Err = nil
			return
		}
		timeout, ran = lostRun(err), second
		again := timeout != nil && m.backOff(m.end)
		if !again {
			m.note(RepeatFailed)
			return
		}
		m.note(RepeatLost)
	}
}

// lostRun returns the error of a plain write that may have run and can be traced, or nil for any other result.
func lostRun(err error) *dynamo.TimeoutError {
	timeout, ok := errors.AsType[*dynamo.TimeoutError](err)
	if !ok || timeout.Attempt.Ring != nil || timeout.Progress != dynamo.Stored && timeout.Progress != dynamo.Forwarded {
		return nil
	}
	return timeout
}

// trace looks for the receipt of a run, and moves the clock above the run's stamps. It returns false if the clock refuses, or time is up.
func (o *overwrite) trace(timeout *dynamo.TimeoutError, ran dynamo.ForwardedOp) bool {
	a := timeout.Attempt
	o.runs = append(o.runs, a)
	if timeout.Progress == dynamo.Stored {
		o.note(OverwriteStored)
		o.first = &receipt.Receipt{Primary: a.Node, First: a.After + 1, Last: a.Limit, Reply: ran.AppendReply(nil)}
		o.limit, o.found = max(o.limit, a.Limit), true
		return true
	}
	s, complete := o.collectUntilFinal(a)
	if !complete {
		return false
	}
	found := s.receipt()
	if o.found = found != nil; !o.found {
		decision := OverwriteAbsent
		if len(s.answers) < quorum.Majority(len(s.replicas)) {
			decision = OverwriteUnknown // a repeat can still run if its target shows that nobody has seen the run
		}
		o.note(decision)
		o.limit = max(o.limit, a.Limit)
		return true
	}
	o.note(OverwriteFound)
	o.first, o.limit = found, max(o.limit, found.Last)
	return o.do(Step{Kind: AdvanceClock, Clock: found.Last + 1}).Err == nil
}

// repeat runs a repeat until it is decided, or nothing can decide it. The error is that of its latest try.
func (o *overwrite) repeat(second Repeat) error {
	contended, ok := second.(ContendedRepeat)
	if ok {
		contended.Cover(o.limit)
	}
	for {
		err := o.try(second, o.end)
		if err != nil || second.Decided() || !ok {
			return err
		}
		if o.found && o.first.Committed() {
			o.note(OverwriteAcked)
			contended.Confirm()
			return nil
		}
		// The replicas are asked after the repeat. So their answers cover all that the repeat has seen.
		if o.first != nil {
			if o.acknowledged() {
				o.note(OverwriteAcked)
				contended.Confirm()
			}
			return nil
		}
		again := o.unseen() && contended.Excuse() && o.view.Time() < o.end
		if !again {
			return nil
		}
		o.note(OverwriteUnseen)
	}
}

// acknowledged reports whether the latest run has met its level, so that only its reply was lost.
func (o *overwrite) acknowledged() bool {
	a := o.runs[len(o.runs)-1]
	if !o.found || a.Origin.Node == 0 {
		return false
	}
	s, complete := o.collect(a)
	return complete && s.acknowledged(o.first)
}

// unseen reports whether no run can have had an effect on a reply at QUORUM.
func (o *overwrite) unseen() bool {
	for _, a := range o.runs {
		s, complete := o.collect(a)
		if !complete || !s.unseen() {
			return false
		}
	}
	return true
}

// write runs a renewal, and reports whether it has succeeded.
func (m *Machine) write(op dynamo.ForwardedOp, end dynamo.Time) bool { return m.try(op, end) == nil }

// try runs a repeat or a renewal, and runs it again after transient failures.
func (m *Machine) try(op dynamo.ForwardedOp, end dynamo.Time) (err error) {
	for inTime := true; inTime; inTime = m.backOff(end) {
		err = m.do(Step{Kind: Write, Op: op, Until: end}).Err
		if !m.retryable(err) {
			break
		}
	}
	return err
}
