package sim

import (
	"bytes"
	"fmt"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/engine/object"
)

// The operations that a recovery runs. Like all commands here, a repeat and a renewal are small models of those in server/command.

// Abandoned implements recovery.Op. A few clients leave during the first try.
func (o *op) Abandoned() bool { return o.rec.id%16 == 1 }

// WantsReceipt implements recovery.Op.
func (o *op) WantsReceipt() bool {
	c := &o.rec.commands[0]
	return o.w.plan.keys[c.key].receipts && len(o.rec.commands) == 1 && (c.verb == verbSet || c.verb == verbPop)
}

// Pops implements recovery.Op.
func (o *op) Pops() bool { return o.rec.commands[0].verb == verbPop }

// Renewal implements recovery.Op.
func (o *op) Renewal(after object.HLC) dynamo.ForwardedOp { return o.Repeat(after, nil) }

// Repeat implements recovery.Op.
func (o *op) Repeat(after object.HLC, first *receipt.Receipt) recovery.Repeat {
	c := coverOp{op: op{w: o.w, rec: o.rec}, body: fmt.Sprint("\x80cover", len(o.w.covers)), after: after, first: first}
	o.w.covers[c.body], o.rec.covered = c, true
	return &c
}

// coverOp covers a plain write that may be on a dead disk. It is the repeat of a SET, or the renewal of a pop.
type coverOp struct {
	op
	body  string // names it in history.covers
	after object.HLC
	first *receipt.Receipt
}

// Needs implements dynamo.Operation.
func (o *coverOp) Needs() dynamo.Needs { return dynamo.Needs{Forward: o} }

// AppendBody implements dynamo.ForwardedOp.
func (o *coverOp) AppendBody(dst []byte) []byte { return append(dst, o.body...) }

// Decided implements recovery.Repeat.
func (o *coverOp) Decided() bool { return o.results != nil }

// Reads implements dynamo.Op.
func (o *coverOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: o.op.Reads().Keys, Elements: []object.ElementRef{{Key: 0}}}
}

// Eval implements dynamo.Op.
func (o *coverOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	if o.Pops() {
		o.w.renewals[in.Stamp] = true
		o.renew(&v.Keys[0], m)
		return
	}
	f, latest := o.first, v.Keys[0].Latest()
	shows := f != nil && latest.Node == f.Primary && f.First <= latest.HLC && latest.HLC <= f.Last
	o.results = nil
	if shows || latest.HLC <= o.after {
		o.op.Eval(in, v, m)
	}
}

// renew writes the elements again from the popped end, up to the first element that is older than the pop.
func (o *coverOp) renew(k *object.KeyState, m *object.Mutation) {
	run := o.rec.commands[0].popRun()
	run.Most = len(k.Elements)
	for sub, value := range k.InRun(&run) {
		m.SetElement(0, bytes.Clone(sub), bytes.Clone(value))
		if at, _ := k.FindElement(sub); k.Elements[at].Row.Stamp.HLC <= o.after {
			return
		}
	}
}
