package sim

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// recovery finds out what has become of a transaction that timed out, by the steps of a real node (docs/design/transactions.md).
//
// I37: its verdict becomes the client's answer. So all other checks hold an aborted transaction to never showing, and a committed one to
// showing with the reply of its receipt.
type recovery struct {
	dynamo.Request // the barrier

	call    *call
	timeout *dynamo.TimeoutError
	until   Time
	final   bool // the transaction cannot start any more
}

const (
	keepReceipts = 10 * time.Second
	// barrierBody is no number of a record.
	barrierBody = "\x80barrier"
)

type barrierOp struct{}

func (o barrierOp) Needs() dynamo.Needs                              { return dynamo.Needs{Barrier: true, Forward: o} }
func (barrierOp) Outcome() dynamo.Outcome                            { return dynamo.Outcome{} }
func (barrierOp) Reads() object.ReadSet                              { return object.ReadSet{} }
func (barrierOp) Eval(*object.Input, *object.View, *object.Mutation) {}
func (barrierOp) AppendBody(dst []byte) []byte                       { return append(dst, barrierBody...) }
func (barrierOp) AppendReply(dst []byte) []byte                      { return dst }
func (barrierOp) TakeReply([]byte)                                   {}

// recovers begins the recovery of a call, if it has ended as a transaction of unknown outcome. Some clients do not wait for that.
func (c *call) recovers() bool {
	timeout, ok := errors.AsType[*dynamo.TimeoutError](c.Err)
	if !ok || timeout.Attempt.Ring == nil || c.rec.id%4 == 0 {
		return false
	}
	n := c.node
	c.recovery = &recovery{call: c, timeout: timeout, until: n.w.now + 2*n.w.plan.deadline, final: timeout.Progress == dynamo.Proposed}
	n.calls = append(n.calls, c)
	n.w.after(0, n, c.recovery.barrier)
	return true
}

func (r *recovery) barrier() {
	c, n := r.call, r.call.node
	r.Request = dynamo.Request{Op: barrierOp{}, Slot: c.Slot, ReadLevel: atLinear, Deadline: n.time() + n.w.plan.deadline}
	var finished bool
	n.step(c.part, func(part *dynamo.Partition) {
		part.Begin(n.time(), &r.Request)
		finished = r.Finished
	})
	if finished {
		r.barrierEnded()
	}
}

// barrierEnded asks for the receipt a round trip later.
func (r *recovery) barrierEnded() {
	n := r.call.node
	n.w.after(n.random.around(2*n.w.plan.netMean), n, r.decide)
}

func (r *recovery) decide() {
	c, a := r.call, r.timeout.Attempt
	n, w := c.node, c.node.w
	found, verdict := r.find()
	switch {
	case verdict == receipt.Found:
		r.committed(found)
	case !r.final:
		r.final = true
		w.after(Time(max(0, a.Limit.Millis()-n.clock.Read().Millis()))*millisecond, n, func() {
			if n.Observe(a.Limit+1) != nil {
				r.end(r.timeout)
				return
			}
			r.barrier()
		})
	case verdict == receipt.Absent && r.Err == nil:
		w.totals.Checks[checkAborted]++
		r.end(&dynamo.TimeoutError{Progress: dynamo.NotStarted})
	case w.now > r.until:
		r.end(r.timeout)
	default:
		w.after(50*millisecond, n, r.barrier)
	}
}

// find asks the owners that this node reaches, one after the other, until it has a verdict.
func (r *recovery) find() (receipt.Receipt, receipt.Verdict) {
	c, a := r.call, r.timeout.Attempt
	n, w := c.node, c.node.w
	current, p := w.ringOf(n.target), ring.Partition(c.part)
	lacks := map[ring.NodeID]bool{}
	for _, id := range a.Witnesses(current, p) {
		peer := w.nodeWith(id)
		if peer != n && (!peer.up || !n.alive(peer) || w.phase == chaos && w.link(n, peer).cuts+w.link(peer, n).cuts > 0) {
			continue
		}
		found, verdict := peer.receipts.Find(receipt.NameOf(uint16(p), a.Origin), a.After)
		if verdict == receipt.Found {
			return found, verdict
		}
		if lacks[id] = verdict == receipt.Absent; a.Unseen(current, p, lacks) {
			return receipt.Receipt{}, receipt.Absent
		}
	}
	return receipt.Receipt{}, receipt.Unknown
}

// committed gives the client the reply, unless the transaction may not have met its level yet.
func (r *recovery) committed(found receipt.Receipt) {
	c, w := r.call, r.call.node.w
	if c.WriteLevel != atLinear && (c.WriteLevel != atQuorum || r.Err != nil) {
		r.end(r.timeout)
		return
	}
	if r.timeout.Progress == dynamo.Forwarded {
		c.op.TakeReply(found.Reply)
	}
	w.totals.Checks[checkCommitted]++
	r.end(nil)
}

func (r *recovery) end(err error) {
	r.call.node.drop(r.call)
	r.call.finish(err)
}
