package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/receipt"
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
	answer, err := p.call.task.ask(peer, timeout, func() ([]byte, error) { return recovery.Answer(peer.receipts, peer.trail, question) })
	p.trace("question", answer, err)
	return answer, err
}

func (p recoveryPeers) trace(step string, answer []byte, err error) {
	n, id := p.call.node, p.call.rec.id
	n.w.trace.line(n.w.now, n.index, onRecover, [3]uint64{uint64(id), uint64(len(answer)), b2u(err == nil)}, func() string {
		return fmt.Sprintf("#%d %s: %v %x", id, step, err, answer)
	})
}

// The operations that a recovery runs. They wrap the Repeat and the Renewal of server/command.

// One of leavingClients clients leaves during the first try.
const leavingClients = 16

// Abandoned implements request.Recoverable.
func (o *op) Abandoned() bool { return o.rec.id%leavingClients == 1 && !o.w.plan.onlyHiccups }

// WantsReceipt implements request.Recoverable.
func (o *op) WantsReceipt() bool {
	if o.w.plan.isStrict(o.rec) {
		return corecmd.RecoveryOf(o.action(0).calls...) != corecmd.NoRecovery
	}
	c := &o.rec.commands[0]
	return o.w.plan.keys[c.key].receipts && len(o.rec.commands) == 1 && (c.verb == verbSet || c.verb == verbPop)
}

// Pops implements request.Recoverable.
func (o *op) Pops() bool { return corecmd.RecoveryOf(o.action(0).calls...) == corecmd.ByRenewal }

// Renewal implements request.Recoverable.
func (o *op) Renewal(after object.HLC) request.ForwardedOp { return o.Repeat(after, nil) }

// Repeat implements request.Recoverable.
func (o *op) Repeat(after object.HLC, first *receipt.Receipt) request.Repeat {
	o.rec.covered = true
	c := &coverOp{op: o.w.newOp(o.rec), first: product.FirstRun{After: after}}
	if first != nil {
		c.first = product.FirstRun{After: after, Primary: first.Primary, First: first.First, Last: first.Last, Reply: c.decode(first.Reply)}
		c.firstReply = first.Reply
	}
	c.prepare()
	return c
}

// coverOp covers a plain write that may be on a dead disk. It is the repeat of an overwrite, or the renewal of a pop.
type coverOp struct {
	*op        // the covered write
	first      product.FirstRun
	firstReply []byte     // from the receipt
	cover      product.Op // the Repeat or the Renewal
	body       []byte     // of cover
}

// prepare makes the product's operation and its body from the present state.
func (o *coverOp) prepare() {
	calls := o.action(0).calls
	write := parse(o.w.table, calls)
	if o.Pops() {
		renewal := corecmd.NewRenewal(write, o.first.After)
		o.cover, o.body = renewal, renewal.AppendBody(nil)
		return
	}
	o.cover, o.body = product.NewRepeat(write, o.first), product.AppendRepeatBody(nil, &o.first, &calls[0])
}

// Needs implements request.Op.
func (o *coverOp) Needs() request.Needs { return request.Needs{Forward: o, Recovery: o, Events: o} }

// WantsReceipt implements request.Recoverable.
func (o *coverOp) WantsReceipt() bool { return !o.Pops() }

// Cover implements request.Repeat.
func (o *coverOp) Cover(limit object.HLC) {
	o.first.Limit = limit
	o.prepare()
}

// Confirm implements request.Repeat.
func (o *coverOp) Confirm() { o.TakeReply(o.firstReply) }

// Excuse implements request.Repeat.
func (o *coverOp) Excuse() bool {
	excuse, _ := product.Undecided(o.reply)
	helps := excuse != 0 && excuse != o.first.Excuse
	o.first.Excuse = excuse
	o.prepare()
	return helps
}

// AppendBody implements request.ForwardedOp.
func (o *coverOp) AppendBody(dst []byte) []byte {
	return append(o.rec.appendHeader(dst, o.first.After), o.body...)
}

// Decided implements request.Repeat.
func (o *coverOp) Decided() bool { return o.results != nil }

// Reads implements request.Op.
func (o *coverOp) Reads() object.ReadSet { return o.cover.Reads() }

// Eval implements request.Op. A repeat is tried first, because only a repeat that runs is an evaluation for the checks.
func (o *coverOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	if o.Pops() {
		o.w.renewals[in.Stamp] = true
		o.reply = o.cover.Eval(in, v, m)
		o.checkRenewal(&v.Keys[0], m)
		return
	}
	o.results, o.reply = nil, o.cover.Eval(in, v, new(object.Mutation))
	if _, undecided := product.Undecided(o.reply); !undecided {
		o.action(0).real = o.cover // a repeat that runs must do what its overwrite does
		o.op.Eval(in, v, m)
	}
}

// checkRenewal is I65 for a renewal. It must write the elements again from the popped end, up to the first element that is older than the pop.
func (o *coverOp) checkRenewal(k *object.KeyState, m *object.Mutation) {
	if m.WantsMore() {
		return
	}
	var want object.Mutation
	pop := &o.rec.commands[0]
	for sub, value := range k.InRun(new(pop.popRun())) {
		want.SetElement(0, sub, value)
		if at, _ := k.FindElement(sub); k.Elements[at].Row.Stamp.HLC <= o.first.After {
			break
		}
	}
	if !slices.EqualFunc(m.Changes, want.Changes, sameChange) {
		o.w.fail("I65 command", pop.key, "a renewal makes the changes %+v, not %+v: %v", m.Changes, want.Changes, o.rec)
	}
}
