package recovery

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/receipt"
)

// recoverOverwrite completes a write that only replaces or removes what it names. The call keeps its timeout if that fails.
func (m *Machine) recoverOverwrite(timeout *dynamo.TimeoutError) {
	op := m.call.Op
	first, decision := m.firstRun(timeout)
	m.note(decision)
	if decision == OverwriteUnknown {
		return
	}
	if op.Abandoned() {
		m.note(ClientGone)
		return
	}
	second := op.Repeat(timeout.Attempt.After, first)
	written := m.write(second, m.end)
	if !written || !second.Decided() {
		m.note(RepeatFailed)
		return
	}
	m.note(Repeated)
	op.TakeReply(second.AppendReply(nil))
	m.call.Err = nil
}

// firstRun finds out what has become of an overwrite, and returns its receipt if it has one.
func (m *Machine) firstRun(timeout *dynamo.TimeoutError) (*receipt.Receipt, Decision) {
	a := timeout.Attempt
	if timeout.Progress == dynamo.Stored {
		return &receipt.Receipt{Primary: a.Node, First: a.After + 1, Last: a.Limit, Reply: m.call.Op.AppendReply(nil)}, OverwriteStored
	}
	first, verdict := m.find(a, m.end)
	if verdict == receipt.Absent {
		first, verdict = m.findAfterLimit(a, m.end)
	}
	switch verdict {
	case receipt.Found:
		return &first, OverwriteFound
	case receipt.Absent:
		return nil, OverwriteAbsent
	default:
		return nil, OverwriteUnknown
	}
}

// recoverPop delivers the elements that a pop has taken. If no replica knows of the pop, it undoes the pop, and the call's error becomes
// transient. It returns false if the call keeps its timeout.
func (m *Machine) recoverPop(timeout *dynamo.TimeoutError) bool {
	if timeout.Progress == dynamo.Stored {
		m.note(PopStored)
		m.call.Err = nil // at worst the element is delivered again
		return true
	}
	a, end := timeout.Attempt, m.view.Time()+patience*m.view.Timeout
	first, verdict := m.findPop(a, end)
	if verdict == receipt.Absent {
		// The primary may return with the pop on its disk before the limit. Only the renewal after the limit must succeed.
		m.write(m.call.Op.Renewal(a.After), min(end, m.view.Time()+m.view.Timeout/2))
		first, verdict = m.findAfterLimit(a, end)
	}
	if verdict == receipt.Absent {
		first, verdict = m.renew(a, end)
	}
	switch verdict {
	case receipt.Found:
		m.note(PopFound)
		m.call.Op.TakeReply(first.Reply)
		m.call.Err = nil
	case receipt.Absent:
		m.note(PopRenewed)
		m.call.Err = notStarted(timeout)
	default:
		m.note(PopUnknown)
		return false
	}
	return true
}

// renew undoes a pop that has no receipt after its limit, and returns the final verdict on the pop. A renewal may run many times.
func (m *Machine) renew(a dynamo.Attempt, end dynamo.Time) (receipt.Receipt, receipt.Verdict) {
	for inTime := true; inTime; inTime = m.backOff(end) {
		renewed := m.write(m.call.Op.Renewal(a.After), end)
		if !renewed {
			continue
		}
		// The primary may have run the pop as a transaction, which the renewal has just caused to be committed.
		first, verdict := m.findPop(a, end)
		if verdict != receipt.Found {
			verdict = receipt.Absent
		}
		return first, verdict
	}
	return receipt.Receipt{}, receipt.Unknown
}

// write runs a repeat or a renewal, and runs it again after transient failures. It reports whether the write has succeeded.
func (m *Machine) write(op dynamo.ForwardedOp, end dynamo.Time) bool {
	for inTime := true; inTime; inTime = m.backOff(end) {
		err := m.do(Step{Kind: Write, Op: op, Until: end}).Err
		if !m.retryable(err) {
			return err == nil
		}
	}
	return false
}
