package cluster

import (
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// retryCalls recovers the failed calls of one Finish. A recovery mostly waits, and receipts are kept only for seconds. So the slots are
// recovered side by side, as their calls have run. The calls of one slot keep their order.
func (n *Node) retryCalls(calls []*Call) {
	if len(calls) == 1 {
		n.retryCall(calls[0])
		return
	}
	bySlot := map[object.Slot][]*Call{}
	for _, c := range calls {
		c.Earlier = nil // it belongs to the caller's goroutine
		bySlot[c.Slot] = append(bySlot[c.Slot], c)
	}
	var running sync.WaitGroup
	panics := make(chan string, len(bySlot))
	for _, ofSlot := range bySlot {
		running.Go(func() {
			defer func() {
				if cause := recover(); cause != nil {
					panics <- fmt.Sprintf("%v\n%s", cause, debug.Stack())
				}
			}()
			for _, c := range ofSlot {
				n.retryCall(c)
			}
		})
	}
	running.Wait()
	if len(panics) > 0 {
		panic(<-panics) // on the caller's goroutine, it ends only one connection
	}
}

// retryCall carries out the recovery of a call that has failed while it waited for other nodes. The call has its final result afterwards.
func (n *Node) retryCall(c *Call) {
	op := c.Op.Needs().Recovery
	if op == nil {
		return
	}
	done := c.machine.Recover(op, recoveryPeers{n})
	if c.Err != nil && done.Path[0] != recovery.NotRecoverable {
		n.log.Debug("the recovery of an operation has failed", "slot", c.Slot, "decisions", done.Path, "error", c.Err, "latest", done.Latest)
	}
}

// recoveryPeers implements operation.Peers.
type recoveryPeers struct{ node *Node }

func (p recoveryPeers) Observe(clock object.HLC) error {
	err := p.node.clock.Observe(clock)
	if err != nil {
		p.node.log.Warn("the clock has not reached the limit of a forwarded write", "error", err)
	}
	return err
}

func (p recoveryPeers) Ask(node object.NodeID, question []byte, timeout timing.Time) ([]byte, error) {
	return p.node.receipts.ask(node, question, time.Duration(timeout))
}

func (p recoveryPeers) Run(r request.Request) error { return runRequest(p.node, &r) }

// receipts keeps this node's receipts, and carries the questions for receipts between nodes.
type receipts struct {
	self  object.NodeID
	clock *hlc.Clock
	asks  *ask.Exchange
	log   *receipt.Log
}

func newReceipts(self object.NodeID, clock *hlc.Clock, asks *ask.Exchange, timeout timing.Time, sizes Sizes) receipts {
	now := clock.Read()
	return receipts{
		self: self, clock: clock, asks: asks,
		log: receipt.NewSizedLog(now, time.Duration(recovery.ReceiptLife*timeout), int(sizes.ReceiptBytes)),
	}
}

// ask carries out a recovery.Ask step.
func (r *receipts) ask(id object.NodeID, question []byte, timeout time.Duration) ([]byte, error) {
	if id == r.self {
		return recovery.Answer(r.log, question)
	}
	return r.asks.Ask(id, ask.Receipt, question, timeout)
}

// answer handles ask.Receipt.
func (r *receipts) answer(from object.NodeID, h wire.Header, question []byte) {
	var answer []byte
	err := r.clock.Observe(h.HLC)
	if err == nil {
		answer, err = recovery.Answer(r.log, question)
	}
	if err != nil {
		r.asks.Reply(from, h, wire.StatusError, nil)
		return
	}
	r.asks.Reply(from, h, wire.StatusOK, answer)
}
