package cluster

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// receipts asks the replicas of a partition for the receipt of a forwarded write, and answers such questions.
type receipts struct {
	node  *Node
	log   *receipt.Log
	keeps func(object.NodeID) bool // Options.KeepsReceipts
}

func newReceipts(n *Node, keeps func(object.NodeID) bool) receipts {
	return receipts{node: n, log: receipt.NewLog(n.clock.Read(), time.Duration((2+popPatience)*n.timeout)), keeps: keeps}
}

// find returns Found as soon as a replica has the receipt. Absent needs the word of a majority, and an answer of every replica that seems alive. The
// error says that such a replica did not answer.
func (r *receipts) find(slot object.Slot, a dynamo.Attempt) (Receipt, receipt.Verdict, error) {
	n := r.node
	current := n.ring.Load()
	partition := current.PartitionOf(ring.Slot(slot))
	owners := current.PreferenceList(partition)
	name := receipt.NameOf(uint16(partition), a.Origin)
	if r.keeps != nil && slices.ContainsFunc(owners, func(id ring.NodeID) bool { return object.NodeID(id) != n.id && !r.keeps(object.NodeID(id)) }) {
		return Receipt{}, receipt.Unknown, nil
	}
	absent := 0
	var silent error
	for _, id := range slices.Backward(owners) { // the primary is most likely not to answer
		if !r.mayAnswer(object.NodeID(id)) {
			continue
		}
		switch found, verdict, err := r.ask(object.NodeID(id), name, a.After); {
		case err != nil:
			silent = err
		case verdict == receipt.Found:
			return found, verdict, nil
		case verdict == receipt.Absent:
			absent++
		}
	}
	if silent != nil || 2*absent <= len(owners) {
		return Receipt{}, receipt.Unknown, silent
	}
	return Receipt{}, receipt.Absent, nil
}

// findCommitted returns Found if a replica has the receipt of a transaction, which is committed then. It returns Absent if a majority of
// each list lacks the receipt. The rows of a committed transaction reach a majority, so after a barrier Absent means that it is aborted.
func (r *receipts) findCommitted(slot object.Slot, a dynamo.Attempt) (Receipt, receipt.Verdict) {
	n := r.node
	current := n.ring.Load()
	partition := current.PartitionOf(ring.Slot(slot))
	name := receipt.NameOf(uint16(partition), a.Origin)
	lacks := map[ring.NodeID]bool{}
	for _, id := range a.Witnesses(current, partition) {
		if !r.mayAnswer(object.NodeID(id)) {
			continue
		}
		found, verdict, _ := r.ask(object.NodeID(id), name, a.After) // after an error the verdict is Unknown
		if verdict == receipt.Found {
			return found, verdict
		}
		if lacks[id] = verdict == receipt.Absent; a.Unseen(current, partition, lacks) {
			return Receipt{}, receipt.Absent
		}
	}
	return Receipt{}, receipt.Unknown
}

// mayAnswer reports whether a node is worth asking. A node that is held down still answers, and may be the only one that has not restarted.
func (r *receipts) mayAnswer(id object.NodeID) bool {
	return r.node.hears(id) || r.node.links.Linked(id)
}

func (r *receipts) ask(id object.NodeID, name receipt.Name, after object.HLC) (Receipt, receipt.Verdict, error) {
	if id == r.node.id {
		found, verdict := r.log.Find(name, after)
		return found, verdict, nil
	}
	body, err := r.node.asks.Ask(id, ask.Receipt, binary.BigEndian.AppendUint64(name[:], uint64(after)), time.Duration(r.node.timeout/4))
	if err != nil {
		return Receipt{}, receipt.Unknown, err
	}
	if len(body) > 0 {
		if found, _, ok := receipt.Parse(body[1:]); ok {
			return found, receipt.Verdict(body[0]), nil
		}
	}
	return Receipt{}, receipt.Unknown, ask.ErrMalformed
}

// answer answers ask.Receipt. It takes the asker's clock first: once that has passed the limit of a write, the write cannot start here.
func (r *receipts) answer(from object.NodeID, h wire.Header, body []byte) {
	n := r.node
	var name receipt.Name
	if len(body) != len(name)+8 || n.clock.Observe(h.HLC) != nil {
		n.asks.Reply(from, h, wire.StatusError, nil)
		return
	}
	copy(name[:], body)
	found, verdict := r.log.Find(name, object.HLC(binary.BigEndian.Uint64(body[len(name):])))
	n.asks.Reply(from, h, wire.StatusOK, found.Append([]byte{byte(verdict)}))
}
