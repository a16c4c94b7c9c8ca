package dynamo

import (
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// ReceiptLog has the receipts that a node has kept. The core calls it within a step, so no method may wait.
type ReceiptLog interface {
	// Recall answers a question. The answer has no header, and belongs to the caller.
	Recall(*wire.Recall) *wire.Recalled
	// Import adds all receipts with which another node has answered. It returns false if they are malformed.
	Import(body []byte) bool
}

// MajorityMeets reports whether rows at a majority meet a write level. Only then can a receipt answer a transaction.
func MajorityMeets(l quorum.Level) bool {
	return l != quorum.All && l != quorum.EachQuorum && l != quorum.LocalQuorum && (l <= quorum.Two || l > quorum.MaxReplicas)
}

// repeatable reports whether the transactions that begin now are recovered by repeats.
func (en *env) repeatable() bool { return en.opts.Receipts != nil }

// receiptGaps records for which transactions of a partition the node's receipts prove nothing.
type receiptGaps struct {
	// A transaction that was born before horizon may have run without a receipt: at the only replica, or before this node became an owner.
	horizon object.HLC
	// A transaction that was born before searched may have a committed repeat.
	searched object.HLC
}

// noteSearch records that the receipt of a transaction was searched, so a repeat may follow.
func (g *receiptGaps) noteSearch(born object.HLC) { g.searched = max(g.searched, born+1) }

// admitAlone decides whether a try may run at the only replica, which neither looks for receipts nor keeps them.
func (g *receiptGaps) admitAlone(try Try) error {
	switch {
	case try.Born == 0:
		return nil
	case try.Number > 0:
		return errUnanswerable
	case try.Born < g.searched:
		return errOtherTry
	}
	g.horizon = max(g.horizon, try.Born+1)
	return nil
}

// recall answers a question from this node's receipts.
func (en *env) recall(m *wire.Recall) *wire.Recalled {
	if en.opts.Receipts == nil {
		return &wire.Recalled{Horizon: en.host.Now()}
	}
	reply := en.opts.Receipts.Recall(m)
	reply.Horizon = max(reply.Horizon, en.receipts.horizon)
	return reply
}

func (rp *replica) receiveRecall(from object.NodeID, m *wire.Recall) {
	reply := rp.recall(m)
	reply.Header = rp.out.reply(&m.Header)
	rp.out.sendDurable(from, reply)
}

// receiveRecalled passes an owner's receipts to the role that has asked for them.
func (p *Partition) receiveRecalled(now Time, from object.NodeID, m *wire.Recalled) {
	if m.Asker != p.en.opts.Inc || p.en.out.outdated(from, &m.Header, m.Status) || m.Status != wire.StatusOK {
		return
	}
	p.transfers.receiveReceipts(from, m)
	if tx := p.coord.ops.txns; tx != nil {
		tx.receive(now, from, m)
	}
}
