package recovery

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// overwrite is the recovery of a write that only replaces or removes what it names. A run is the first try, or a repeat, that has timed out.
type overwrite struct {
	*Machine
	runs  []request.Attempt
	limit object.HLC       // no run has a later stamp
	first *receipt.Receipt // of the latest run that has one
	found bool             // that is the latest run of all
}

// recoverOverwrite completes an overwrite. The call keeps its timeout if that fails.
func (m *Machine) recoverOverwrite(timeout *request.TimeoutError) {
	m.end = m.view.Time() + patience*m.view.Timeout
	o, ran := overwrite{Machine: m}, request.ForwardedOp(m.call.Op)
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
func lostRun(err error) *request.TimeoutError {
	timeout, ok := errors.AsType[*request.TimeoutError](err)
	if !ok || timeout.Attempt.Ring != nil || timeout.Progress != request.Stored && timeout.Progress != request.Forwarded {
		return nil
	}
	return timeout
}

// trace looks for the receipt of a run, and moves the clock above the run's stamps. It returns false if the clock refuses, or time is up.
func (o *overwrite) trace(timeout *request.TimeoutError, ran request.ForwardedOp) bool {
	a := timeout.Attempt
	o.runs = append(o.runs, a)
	if timeout.Progress == request.Stored {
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
func (o *overwrite) repeat(second request.Repeat) error {
	second.Cover(o.limit)
	for {
		err := o.try(second, o.end)
		if err != nil || second.Decided() {
			return err
		}
		if o.found && o.first.Committed() {
			o.note(OverwriteAcked)
			second.Confirm()
			return nil
		}
		// The replicas are asked after the repeat. So their answers cover all that the repeat has seen.
		if o.first != nil {
			if o.acknowledged() {
				o.note(OverwriteAcked)
				second.Confirm()
			}
			return nil
		}
		again := o.unseen() && second.Excuse() && o.view.Time() < o.end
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
func (m *Machine) write(op request.ForwardedOp, end timing.Time) bool { return m.try(op, end) == nil }

// try runs a repeat or a renewal, and runs it again after transient failures.
func (m *Machine) try(op request.ForwardedOp, end timing.Time) (err error) {
	for inTime := true; inTime; inTime = m.backOff(end) {
		err = m.do(Step{Kind: Write, Op: op, Until: end}).Err
		if !m.retryable(err) {
			break
		}
	}
	return err
}

// evidence is what the replicas say about one run of an overwrite. docs/design/replication.md#overwrites has the reasons for its verdicts.
type evidence struct {
	replicas []ring.NodeID
	answers  []answer // of the replicas that have answered and have all receipts of that time
	unsure   []object.NodeID
	moved    bool // other nodes may have been replicas since the run was forwarded
}

// collect asks all replicas, again and again while a replica that seems alive and is not overdue does not answer. It waits even if it has the receipt, because
// a repeat would be forwarded to a silent primary and get lost too. complete is false if time is up.
func (m *Machine) collect(a request.Attempt) (_ evidence, complete bool) {
	for {
		current := m.view.Ring()
		p := current.PartitionOf(ring.Slot(m.call.Slot))
		s, silent := evidence{replicas: current.PreferenceList(p), moved: current.Since(p) > m.call.Epoch || len(current.Moving(p)) > 0}, false
		for _, id := range s.replicas { // a silent primary comes first, which saves the other questions
			if !m.mayAnswer(id) || m.view.Overdue != nil && m.view.Overdue(object.NodeID(id)) {
				continue
			}
			got, answered := m.ask(id, p, a)
			if silent = !answered; silent {
				break
			}
			if got.verdict == receipt.Unknown {
				s.unsure = append(s.unsure, got.node)
			} else {
				s.answers = append(s.answers, got)
			}
		}
		again := silent && m.backOff(m.end)
		if !again {
			return s, !silent
		}
		m.note(AskedAgain)
	}
}

// collectUntilFinal returns evidence that has the receipt, or that was collected after the run's limit. complete is also false if the clock refuses
// to pass the limit.
func (m *Machine) collectUntilFinal(a request.Attempt) (_ evidence, complete bool) {
	if m.untilPast(a) > 0 {
		s, complete := m.collect(a)
		if !complete || s.receipt() != nil {
			return s, complete
		}
	}
	passed := m.passLimit(a)
	if !passed {
		return evidence{}, false
	}
	return m.collect(a)
}

// receipt returns the receipt with the latest stamp, or nil if no replica has a receipt.
func (s *evidence) receipt() (latest *receipt.Receipt) {
	for i := range s.answers {
		a := &s.answers[i]
		if a.verdict != receipt.Found {
			continue
		}
		// A write can reach one replica alone and another with later writes. The receipt that claims fewer stamps is the safe choice.
		if r := &a.receipt; latest == nil || r.Last > latest.Last || r.Last == latest.Last && r.First > latest.First {
			latest = r
		}
	}
	return latest
}

func (s *evidence) answered(id object.NodeID) bool {
	return slices.ContainsFunc(s.answers, func(a answer) bool { return a.node == id })
}

// acknowledged reports whether a majority has acknowledged the write of a receipt.
func (s *evidence) acknowledged(r *receipt.Receipt) bool {
	// A primary sends its rows before they are durable. So a silent primary counts only if it has not come back without them.
	silentCounts := len(s.answers) == len(s.replicas)-1 && len(s.unsure) == 0 && !s.answered(r.Primary) &&
		slices.Contains(s.replicas, ring.NodeID(r.Primary))
	acks := 0
	for _, a := range s.answers {
		silentCounts = silentCounts && a.report != nil && !slices.Contains(a.report.Returned, r.Primary)
		if a.verdict == receipt.Found && a.receipt.Last > r.Last {
			return false // a 0.8 node has stamped it again, and only acks of the newest stamp count
		}
		if a.verdict == receipt.Found && a.receipt.Last == r.Last && (a.node == r.Primary || a.report != nil && a.report.Acked) {
			acks++
		}
	}
	if silentCounts {
		acks++
	}
	return !s.moved && acks >= quorum.Majority(len(s.replicas))
}

// unseen reports whether the write, and all that depends on it, can be only on one replica, which is no majority.
func (s *evidence) unseen() bool {
	if s.moved || len(s.answers) < max(len(s.replicas)-1, quorum.Majority(len(s.replicas))) {
		return false
	}
	stranger := func(id object.NodeID) bool { return !s.answered(id) }
	return !slices.ContainsFunc(s.answers, func(a answer) bool {
		return a.verdict != receipt.Absent || a.report == nil || slices.ContainsFunc(a.report.Unvouched, stranger)
	})
}
