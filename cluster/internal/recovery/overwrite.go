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
