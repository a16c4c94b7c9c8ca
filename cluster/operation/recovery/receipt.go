package recovery

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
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
	after := object.HLC(binary.BigEndian.Uint64(question[len(name):]))
	found, verdict := log.Find(name, after)
	return found.Append([]byte{byte(verdict)}), nil
}

// answer is what one node knows of a write.
type answer struct {
	verdict receipt.Verdict
	receipt receipt.Receipt
}

// ask asks one node for the receipt of a write. The verdict is Unknown if the node has not answered.
func (m *Machine) ask(id ring.NodeID, p ring.Partition, a request.Attempt) (_ answer, answered bool) {
	name := receipt.NameOf(uint16(p), a.Origin)
	question := binary.BigEndian.AppendUint64(name[:], uint64(a.After))
	s := m.do(Step{Kind: Ask, Node: object.NodeID(id), Question: question, Duration: m.view.Timeout / 4})
	if s.Err != nil || len(s.Answer) == 0 {
		return answer{}, false
	}
	found, _, ok := receipt.Parse(s.Answer[1:])
	if !ok {
		return answer{}, false
	}
	return answer{verdict: receipt.Verdict(s.Answer[0]), receipt: found}, true
}

// mayAnswer reports whether a node is worth asking. A node that is held down still answers, and may be the only replica that has not
// restarted.
func (m *Machine) mayAnswer(id ring.NodeID) bool {
	return m.view.Alive(object.NodeID(id)) || m.view.Linked(object.NodeID(id))
}

// find looks for the receipt of a pop. It asks again while a replica that seems alive does not answer.
func (m *Machine) find(a request.Attempt, end timing.Time) (receipt.Receipt, receipt.Verdict) {
	for {
		found, verdict, silent := m.poll(a)
		again := silent && m.backOff(end)
		if !again {
			return found, verdict
		}
		m.note(AskedAgain)
	}
}

// findAfterLimit is find at a time when the write cannot start any more.
func (m *Machine) findAfterLimit(a request.Attempt, end timing.Time) (receipt.Receipt, receipt.Verdict) {
	passed := m.passLimit(a)
	if !passed {
		return receipt.Receipt{}, receipt.Unknown
	}
	return m.find(a, end)
}

// poll asks each replica once, until one has the receipt. Absent needs that answer from a majority, and some answer from every replica
// that seems alive. silent reports that such a replica has not answered. During a move, the nodes of the other list get the rows too.
func (m *Machine) poll(a request.Attempt) (_ receipt.Receipt, _ receipt.Verdict, silent bool) {
	current := m.view.Ring()
	p := current.PartitionOf(ring.Slot(m.call.Slot))
	replicas, absent := current.PreferenceList(p), 0
	for _, id := range slices.Backward(current.Owners(p)) { // the primary is the least likely to answer
		if !m.mayAnswer(id) {
			continue
		}
		got, answered := m.ask(id, p, a)
		switch {
		case !answered:
			silent = true
		case got.verdict == receipt.Found:
			return got.receipt, got.verdict, false
		case got.verdict == receipt.Absent && slices.Contains(replicas, id):
			absent++
		}
	}
	if silent || absent < quorum.Majority(len(replicas)) {
		return receipt.Receipt{}, receipt.Unknown, silent
	}
	return receipt.Receipt{}, receipt.Absent, false
}
