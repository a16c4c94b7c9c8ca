package cluster

import (
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/cluster/internal/trail"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// receipts keeps this node's receipts and its trail, and carries the questions for receipts between nodes.
type receipts struct {
	self  object.NodeID
	clock *hlc.Clock
	asks  *ask.Exchange
	log   *receipt.Log
	trail *trail.Trail
}

func newReceipts(self object.NodeID, clock *hlc.Clock, asks *ask.Exchange, timeout Time, sizes Sizes) receipts {
	now := clock.Read()
	return receipts{
		self: self, clock: clock, asks: asks, trail: trail.New(now),
		log: receipt.NewSizedLog(now, time.Duration(recovery.ReceiptLife*timeout), int(sizes.ReceiptBytes)),
	}
}

// ask carries out a recovery.Ask step.
func (r *receipts) ask(id object.NodeID, question []byte, timeout time.Duration) ([]byte, error) {
	if id == r.self {
		return recovery.Answer(r.log, r.trail, question)
	}
	return r.asks.Ask(id, ask.Receipt, question, timeout)
}

// answer handles ask.Receipt.
func (r *receipts) answer(from object.NodeID, h wire.Header, question []byte) {
	var answer []byte
	err := r.clock.Observe(h.HLC)
	if err == nil {
		answer, err = recovery.Answer(r.log, r.trail, question)
	}
	if err != nil {
		r.asks.Reply(from, h, wire.StatusError, nil)
		return
	}
	r.asks.Reply(from, h, wire.StatusOK, answer)
}
