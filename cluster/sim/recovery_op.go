package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/engine/object"
)

// The operations that a recovery runs. Like all commands here, a repeat and a renewal are small models of those in server/command.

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
func (o *op) Pops() bool { return o.rec.commands[0].verb == verbPop }

// Renewal implements recovery.Op.
func (o *op) Renewal(after object.HLC) dynamo.ForwardedOp { return o.Repeat(after, nil) }

// Repeat implements recovery.Op.
func (o *op) Repeat(after object.HLC, first *receipt.Receipt) recovery.Repeat {
	o.rec.covered = true
	c := &coverOp{op: op{w: o.w, rec: o.rec}, after: after, first: first}
	c.register()
	return c
}

// coverOp covers a plain write that may be on a dead disk. It is the repeat of a SET, or the renewal of a pop.
type coverOp struct {
	op
	body         string // names it in history.covers
	after, limit object.HLC
	first        *receipt.Receipt
	// obstacle is the clear that has left the latest try undecided, and excused the clear that the next try may pass over.
	obstacle, excused object.HLC
}

// coveredClear stands for every clear above the limit.
const coveredClear = math.MaxUint64

// register gives the operation a body that names its present state.
func (o *coverOp) register() {
	o.body = fmt.Sprint("\x80cover", len(o.w.covers))
	sent := *o
	sent.actions = nil // each node parses its own
	o.w.covers[o.body] = sent
}

// Needs implements dynamo.Operation.
func (o *coverOp) Needs() dynamo.Needs { return dynamo.Needs{Forward: o, Recovery: o} }

// WantsReceipt implements dynamo.Recoverable.
func (o *coverOp) WantsReceipt() bool { return !o.Pops() }

// Cover implements recovery.ContendedRepeat.
func (o *coverOp) Cover(limit object.HLC) {
	o.limit = limit
	o.register()
}

// Confirm implements recovery.ContendedRepeat.
func (o *coverOp) Confirm() { o.TakeReply(o.first.Reply) }

// Excuse implements recovery.ContendedRepeat.
func (o *coverOp) Excuse() bool {
	helps := o.excused != o.obstacle
	o.excused = o.obstacle
	o.register()
	return helps
}

// AppendReply implements dynamo.ForwardedOp. An undecided repeat replies with a zero and its obstacle.
func (o *coverOp) AppendReply(dst []byte) []byte {
	if o.Pops() || o.Decided() {
		return o.op.AppendReply(dst)
	}
	return binary.BigEndian.AppendUint64(append(dst, 0), uint64(o.obstacle))
}

// TakeReply implements dynamo.ForwardedOp.
func (o *coverOp) TakeReply(reply []byte) {
	if len(reply) > 1 && reply[0] == 0 {
		o.results, o.obstacle = nil, object.HLC(binary.BigEndian.Uint64(reply[1:]))
		return
	}
	o.op.TakeReply(reply)
}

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
	k := &v.Keys[0]
	f, latest, cleared := o.first, k.Latest(), object.MaxOf(k.Database, k.Row.Tombstone).HLC
	shows := f != nil && latest.Node == f.Primary && f.First <= latest.HLC && latest.HLC <= f.Last
	o.results, o.obstacle = nil, cleared
	if min(cleared, object.MaxOf(k.Database, k.Row.Expiry.Stamp).HLC) > o.limit {
		o.obstacle = coveredClear
	}
	if shows || cleared <= o.after || o.obstacle == o.excused {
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
