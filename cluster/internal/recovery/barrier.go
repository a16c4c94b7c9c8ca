package recovery

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/ring"
)

// This file is used only while a member may run the previous release, which knows no repeats of transactions.

// recoverTransaction finds the outcome of a transaction. If it is committed, the call gets its reply. If it is aborted, the call's error
// becomes transient. It returns false if the call keeps its timeout.
func (m *Machine) recoverTransaction(timeout *dynamo.TimeoutError) bool {
	if m.transactionEnd == 0 {
		m.transactionEnd = m.view.Time() + patience*m.view.Timeout
	}
	mayStart := timeout.Progress != dynamo.Proposed // a forwarded transaction can start until its limit
	for more := true; more; {
		settled := m.do(Step{Kind: Barrier, Until: m.transactionEnd}).Err == nil
		first, verdict := m.findCommitted(timeout.Attempt)
		alive, replicas := m.replicas()
		switch {
		// With an even number of replicas, a read of half of them must see the rows. The barrier brings the rows to a majority.
		case verdict == receipt.Found && (settled || replicas%2 == 1):
			return m.committed(timeout, first)
		case mayStart:
			mayStart, more = false, m.passLimit(timeout.Attempt)
		case verdict == receipt.Absent && settled:
			m.note(Aborted)
			m.call.Err, m.end = notStarted(timeout), max(m.end, m.transactionEnd)
			return true
		case !settled && alive < quorum.Majority(replicas):
			more = false
		default:
			more = m.backOff(m.transactionEnd) && !m.call.Op.Abandoned()
		}
	}
	m.note(TransactionUnknown)
	return false
}

// committed gives the call the reply of its committed transaction. It returns false if a majority may not meet the call's level.
func (m *Machine) committed(timeout *dynamo.TimeoutError, first receipt.Receipt) bool {
	if !dynamo.MajorityMeets(m.call.WriteLevel) {
		m.note(CommittedBelowLevel)
		return false
	}
	m.note(Committed)
	if timeout.Progress == dynamo.Forwarded {
		m.call.Op.TakeReply(first.Reply)
	}
	m.call.Err = nil
	return true
}

// findCommitted returns Found if a replica has the receipt of a transaction, which proves the commit. It returns Absent if a majority of
// each list lacks the receipt. After a barrier, that proves the abort.
func (m *Machine) findCommitted(a dynamo.Attempt) (receipt.Receipt, receipt.Verdict) {
	current := m.view.Ring()
	p := current.PartitionOf(ring.Slot(m.call.Slot))
	lacks := map[ring.NodeID]bool{}
	for _, id := range a.Witnesses(current, p) {
		if !m.mayAnswer(id) {
			continue
		}
		found, verdict, _ := m.ask(id, p, a)
		if verdict == receipt.Found {
			return found, verdict
		}
		lacks[id] = verdict == receipt.Absent
		if a.Unseen(current, p, lacks) {
			return receipt.Receipt{}, receipt.Absent
		}
	}
	return receipt.Receipt{}, receipt.Unknown
}
