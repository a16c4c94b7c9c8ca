package recovery

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// evidence is what the replicas say about one run of an overwrite. docs/design/replication.md#overwrites has the reasons for its verdicts.
type evidence struct {
	replicas []ring.NodeID
	answers  []answer // of the replicas that have answered and have all receipts of that time
	unsure   []object.NodeID
	moved    bool // other nodes may have been replicas since the run was forwarded
}

// collect asks all replicas, again and again while a replica that seems alive does not answer. It waits even if it has the receipt, because
// a repeat would be forwarded to a silent primary and get lost too. complete is false if time is up.
func (m *Machine) collect(a dynamo.Attempt) (_ evidence, complete bool) {
	for {
		current := m.view.Ring()
		p := current.PartitionOf(ring.Slot(m.call.Slot))
		s, silent := evidence{replicas: current.PreferenceList(p), moved: current.Since(p) > m.call.Epoch || len(current.Moving(p)) > 0}, false
		for _, id := range s.replicas { // a silent primary comes first, which saves the other questions
			if !m.mayAnswer(id) {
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
func (m *Machine) collectUntilFinal(a dynamo.Attempt) (_ evidence, complete bool) {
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
		// Release 0.4 claims too many stamps for some writes, so the receipt with fewer stamps wins a tie.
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
			return false // it was stamped again, and only acks of the newest stamp count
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
