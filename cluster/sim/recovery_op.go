package sim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// The operations that a recovery runs. They wrap the Repeat and the Renewal of server/command.

// One of leavingClients clients leaves during the first try.
const leavingClients = 16

// Abandoned implements recovery.Op.
func (o *op) Abandoned() bool { return o.rec.id%leavingClients == 1 }

// WantsReceipt implements recovery.Op.
func (o *op) WantsReceipt() bool {
	c := &o.rec.commands[0]
	return o.w.plan.keys[c.key].receipts && len(o.rec.commands) == 1 && (c.verb == verbSet || c.verb == verbPop)
}

// Pops implements recovery.Op.
func (o *op) Pops() bool { return product.RecoveryOf(o.action(0).calls...) == product.ByRenewal }

// Renewal implements recovery.Op.
func (o *op) Renewal(after object.HLC) dynamo.ForwardedOp { return o.Repeat(after, nil) }

// Repeat implements recovery.Op.
func (o *op) Repeat(after object.HLC, first *receipt.Receipt) recovery.Repeat {
	o.rec.covered = true
	c := &coverOp{op: op{w: o.w, rec: o.rec}, first: product.FirstRun{After: after}}
	if first != nil {
		c.first = product.FirstRun{After: after, Primary: first.Primary, First: first.First, Last: first.Last, Reply: resp.OK()}
		c.firstReply = first.Reply
	}
	c.register()
	return c
}

// coverOp covers a plain write that may be on a dead disk. It is the repeat of a SET, or the renewal of a pop.
type coverOp struct {
	op
	body       string // names it in history.covers
	first      product.FirstRun
	firstReply []byte     // from the receipt
	excuse     uint64     // of the latest try: see product.Undecided
	real       product.Op // see prepared
}

// prepared returns the product's operation for the present state.
func (o *coverOp) prepared() product.Op {
	switch a := o.action(0); {
	case o.real != nil:
	case o.Pops():
		o.real = product.NewRenewal(a.real, o.first.After)
	default:
		o.real = product.NewRepeat(a.real, o.first)
		a.real = o.real // a repeat that runs must do what its SET does
	}
	return o.real
}

// register gives the operation a body that names its present state.
func (o *coverOp) register() {
	o.body = fmt.Sprint("\x80cover", len(o.w.covers))
	o.actions, o.real = nil, nil // each node makes its own, from the new state
	o.w.covers[o.body] = *o
}

// Needs implements dynamo.Operation.
func (o *coverOp) Needs() dynamo.Needs { return dynamo.Needs{Forward: o, Recovery: o} }

// WantsReceipt implements dynamo.Recoverable.
func (o *coverOp) WantsReceipt() bool { return !o.Pops() }

// Cover implements recovery.ContendedRepeat.
func (o *coverOp) Cover(limit object.HLC) {
	o.first.Limit = limit
	o.register()
}

// Confirm implements recovery.ContendedRepeat.
func (o *coverOp) Confirm() { o.TakeReply(o.firstReply) }

// Excuse implements recovery.ContendedRepeat.
func (o *coverOp) Excuse() bool {
	helps := o.excuse != 0 && o.excuse != o.first.Excuse
	o.first.Excuse = o.excuse
	o.register()
	return helps
}

// AppendReply implements dynamo.ForwardedOp. An undecided repeat replies with a zero and its excuse.
func (o *coverOp) AppendReply(dst []byte) []byte {
	if o.Pops() || o.Decided() {
		return o.op.AppendReply(dst)
	}
	return binary.BigEndian.AppendUint64(append(dst, 0), o.excuse)
}

// TakeReply implements dynamo.ForwardedOp.
func (o *coverOp) TakeReply(reply []byte) {
	if len(reply) > 1 && reply[0] == 0 {
		o.results, o.excuse = nil, binary.BigEndian.Uint64(reply[1:])
		return
	}
	o.op.TakeReply(reply)
}

// AppendBody implements dynamo.ForwardedOp.
func (o *coverOp) AppendBody(dst []byte) []byte { return append(dst, o.body...) }

// Decided implements recovery.Repeat.
func (o *coverOp) Decided() bool { return o.results != nil }

// Reads implements dynamo.Op.
func (o *coverOp) Reads() object.ReadSet { return o.prepared().Reads() }

// Eval implements dynamo.Op. A repeat is tried first, because only a repeat that runs is an evaluation for the checks.
func (o *coverOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	if o.Pops() {
		o.w.renewals[in.Stamp] = true
		o.prepared().Eval(in, v, m)
		o.checkRenewal(&v.Keys[0], m)
		return
	}
	excuse, undecided := product.Undecided(o.prepared().Eval(in, v, new(object.Mutation)))
	o.results, o.excuse = nil, excuse
	if !undecided {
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
