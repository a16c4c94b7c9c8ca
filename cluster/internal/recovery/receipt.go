package recovery

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// The bytes of an Ask step:
//
//	question = receipt.Name | after hlc u64
//	answer   = receipt.Verdict u8 | receipt.Receipt

var errQuestion = errors.New("recovery: malformed question for a receipt")

// Answer answers the question of an Ask step from a node's receipts.
//
// REQUIRES: the node's clock has observed the asker's clock. So after a question that follows the limit, the write cannot start here.
func Answer(log *receipt.Log, question []byte) ([]byte, error) {
	var name receipt.Name
	if len(question) != len(name)+8 {
		return nil, errQuestion
	}
	copy(name[:], question)
	found, verdict := log.Find(name, object.HLC(binary.BigEndian.Uint64(question[len(name):])))
	return found.Append([]byte{byte(verdict)}), nil
}

// ask asks one node for the receipt of a write. The verdict is Unknown if the node has not answered.
func (m *Machine) ask(id ring.NodeID, p ring.Partition, a dynamo.Attempt) (found receipt.Receipt, verdict receipt.Verdict, answered bool) {
	name := receipt.NameOf(uint16(p), a.Origin)
	question := binary.BigEndian.AppendUint64(name[:], uint64(a.After))
	s := m.do(Step{Kind: Ask, Node: object.NodeID(id), Question: question, Duration: m.view.Timeout / 4})
	if s.Err == nil && len(s.Answer) > 0 {
		found, _, answered = receipt.Parse(s.Answer[1:])
	}
	if !answered {
		return receipt.Receipt{}, receipt.Unknown, false
	}
	return found, receipt.Verdict(s.Answer[0]), true
}

// mayAnswer reports whether a node is worth asking. A node that is held down still answers, and may be the only replica that has not
// restarted.
func (m *Machine) mayAnswer(id ring.NodeID) bool {
	return m.view.Alive(object.NodeID(id)) || m.view.Linked(object.NodeID(id))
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

// find looks for the receipt of a plain write. It asks again while a replica that seems alive does not answer.
func (m *Machine) find(a dynamo.Attempt, end dynamo.Time) (receipt.Receipt, receipt.Verdict) {
	for {
		found, verdict, silent := m.poll(a)
		again := silent && m.backOff(end)
		if !again {
			return found, verdict
		}
		m.note(AskedAgain)
	}
}

// findPop is find for a pop. If the replicas lack the receipt, it also asks the fallbacks that may have stood in for them. A fallback
// passes the removal on as a hint, which has no receipt, and no renewal can save the element after that.
func (m *Machine) findPop(a dynamo.Attempt, end dynamo.Time) (receipt.Receipt, receipt.Verdict) {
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
		kept, answer, _ := m.ask(id, p, a)
		if answer == receipt.Found {
			m.note(PopAtFallback)
			return kept, answer
		}
	}
	return found, verdict
}

// findAfterLimit is find at a time when the write cannot start any more.
func (m *Machine) findAfterLimit(a dynamo.Attempt, end dynamo.Time) (receipt.Receipt, receipt.Verdict) {
	passed := m.passLimit(a)
	if !passed {
		return receipt.Receipt{}, receipt.Unknown
	}
	return m.find(a, end)
}

// poll asks each replica once, until one has the receipt. Absent needs that answer from a majority, and some answer from every replica
// that seems alive. silent reports that such a replica has not answered.
func (m *Machine) poll(a dynamo.Attempt) (_ receipt.Receipt, _ receipt.Verdict, silent bool) {
	current := m.view.Ring()
	p := current.PartitionOf(ring.Slot(m.call.Slot))
	owners, absent := current.PreferenceList(p), 0
	for _, id := range slices.Backward(owners) { // the primary is the least likely to answer
		if !m.mayAnswer(id) {
			continue
		}
		found, verdict, answered := m.ask(id, p, a)
		switch {
		case !answered:
			silent = true
		case verdict == receipt.Found:
			return found, verdict, false
		case verdict == receipt.Absent:
			absent++
		}
	}
	if silent || absent < quorum.Majority(len(owners)) {
		return receipt.Receipt{}, receipt.Unknown, silent
	}
	return receipt.Receipt{}, receipt.Absent, false
}
