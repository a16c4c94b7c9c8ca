package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/datatype/object"
	product "github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

const keepReceipts = 10 * time.Second

// runRecovery gives a recoverable call its final result.
//
// I37: that result becomes the client's answer. So all other checks require that a write never shows if its recovery says
// that it has stored nothing, and that a committed transaction shows with the reply of its receipt.
func (c *call) runRecovery(op request.Recoverable) {
	w, peers := c.node.w, recoveryPeers{c}
	peers.trace("first try", nil, c.Err)
	c.rec.decisions = c.machine.Recover(op, peers).Path
	for _, d := range c.rec.decisions {
		w.totals.recoveries[d]++
		w.totals.Checks[checkCommitted] += b2u(d == recovery.Resent)
	}
	w.totals.Checks[checkAborted] += b2u(c.Write && recovery.Transient(c.Err))
}

// recoveryPeers implements operation.Peers.
type recoveryPeers struct{ call *call }

func (p recoveryPeers) Sleep(t Time) { p.call.task.Sleep(t) }

func (p recoveryPeers) Observe(clock object.HLC) error { return p.call.node.Observe(clock) }

func (p recoveryPeers) Run(r request.Request) error {
	t := p.call.task
	c := t.newCall(t.stepRecord(p.call.rec.commands[0].key), r)
	c.run()
	p.trace("write", nil, c.Err)
	return c.Err
}

func (p recoveryPeers) Ask(id object.NodeID, question []byte, timeout Time) ([]byte, error) {
	peer := p.call.node.w.nodeOf(id)
	answer, err := p.call.task.ask(peer, timeout, func() ([]byte, error) { return recovery.Answer(peer.receipts, question) })
	p.trace("question", answer, err)
	return answer, err
}

func (p recoveryPeers) trace(step string, answer []byte, err error) {
	n, id := p.call.node, p.call.rec.id
	n.w.trace.line(n.w.now, n.index, onRecover, [3]uint64{uint64(id), uint64(len(answer)), b2u(err == nil)}, func() string {
		return fmt.Sprintf("#%d %s: %v %x", id, step, err, answer)
	})
}

// One of leavingClients clients leaves during the first try.
const leavingClients = 16

// Abandoned implements request.Recoverable.
func (o *op) Abandoned() bool { return o.rec.id%leavingClients == 1 && !o.w.plan.onlyHiccups }

// Pops implements request.Recoverable.
func (o *op) Pops() bool {
	c := &o.rec.commands[0]
	mayPop := o.w.plan.isStrict(o.rec) || o.w.plan.keys[c.key].receipts && len(o.rec.commands) == 1
	return mayPop && corecmd.Pops(o.action(0).calls...)
}

// Renewal implements request.Recoverable.
func (o *op) Renewal(after object.HLC) request.ForwardedOp {
	o.rec.renewed = true
	c := &renewalOp{op: o.w.newOp(o.rec), after: after}
	renewal := corecmd.NewRenewal(parse(o.w.table, c.action(0).calls), after)
	c.renewal, c.body = renewal, renewal.AppendBody(nil)
	return c
}

// renewalOp wraps the corecmd.Renewal of a pop that may be on a dead disk.
type renewalOp struct {
	*op     // the pop
	after   object.HLC
	renewal product.Op
	body    []byte // of renewal
}

// Needs implements request.Op. A renewal has no events, and leaves no receipt.
func (o *renewalOp) Needs() request.Needs { return request.Needs{Forward: o} }

// AppendBody implements request.ForwardedOp.
func (o *renewalOp) AppendBody(dst []byte) []byte {
	return append(o.rec.appendHeader(dst, o.after), o.body...)
}

// Reads implements request.Op.
func (o *renewalOp) Reads() object.ReadSet { return o.renewal.Reads() }

// Eval implements request.Op.
func (o *renewalOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.w.renewals[in.Stamp] = true
	o.reply = o.renewal.Eval(in, v, m)
	o.checkRenewal(&v.Keys[0], m)
}

// checkRenewal is I65 for a renewal. It must write the elements again from the popped end, up to the first element that is older than the pop.
func (o *renewalOp) checkRenewal(k *object.KeyState, m *object.Mutation) {
	if m.WantsMore() {
		return
	}
	var want object.Mutation
	pop := &o.rec.commands[0]
	for sub, value := range k.InRun(new(pop.popRun())) {
		want.SetElement(0, sub, value)
		if at, _ := k.FindElement(sub); k.Elements[at].Row.Stamp.HLC <= o.after {
			break
		}
	}
	if !slices.EqualFunc(m.Changes, want.Changes, sameChange) {
		o.w.fail("I65 command", pop.key, "a renewal makes the changes %+v, not %+v: %v", m.Changes, want.Changes, o.rec)
	}
}
