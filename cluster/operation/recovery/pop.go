package recovery

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
)

// A pop below a majority is no transaction, and can deliver an element twice. Recovery saves the element. It relies on the primary, which
// lets no removal spread before another node has the pop's receipt.

// recoverPop delivers the elements that a pop has taken. If no replica knows of the pop, it undoes the pop, and the call's error becomes
// transient. It returns false if the call keeps its timeout.
func (m *Machine) recoverPop(timeout *request.TimeoutError) bool {
	if timeout.Progress == request.Stored {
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
func (m *Machine) renew(a request.Attempt, end timing.Time) (receipt.Receipt, receipt.Verdict) {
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

// write runs a renewal, and runs it again after transient failures. It reports whether the renewal has succeeded.
func (m *Machine) write(op request.ForwardedOp, end timing.Time) bool {
	for inTime := true; inTime; inTime = m.backOff(end) {
		err := m.do(Step{Kind: Write, Op: op, Until: end}).Err
		if !m.retryable(err) {
			return err == nil
		}
	}
	return false
}

// findPop is find for a pop. If the replicas lack the receipt, it also asks the fallbacks that may have stood in for them. A fallback
// passes the removal on as a hint, which has no receipt, and no renewal can save the element after that.
func (m *Machine) findPop(a request.Attempt, end timing.Time) (receipt.Receipt, receipt.Verdict) {
	found, verdict := m.find(a, end)
	current := m.view.Ring()
	p := current.PartitionOf(ring.Slot(m.call.Slot))
	fallbacks := current.Fallbacks(p)
	for left := len(current.PreferenceList(p)) - 1; left > 0 && verdict == receipt.Absent; {
		id, ok := fallbacks.Next()
		if !ok {
			break
		}
		if !m.mayAnswer(id) {
			continue
		}
		left--
		kept, _ := m.ask(id, p, a)
		if kept.verdict == receipt.Found {
			m.note(PopAtFallback)
			return kept.receipt, kept.verdict
		}
	}
	return found, verdict
}
