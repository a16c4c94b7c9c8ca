package sim

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	product "github.com/rondokv/rondo/server/command"
)

// transaction runs the commands of a MULTI in the product's Multi. That shows each command a draft of its key.
type transaction struct {
	multi   *product.Multi
	view    *object.View // of the core, during an evaluation
	replies []resp.Value // of the commands, in that evaluation
}

// transaction returns nil if the operation is no MULTI, or if a batch is running its commands.
func (o *op) transaction() *transaction {
	if !o.rec.multi || o.rec.script || o.batched {
		return nil
	}
	if o.exec == nil {
		ops := make([]product.Op, len(o.rec.commands))
		for i := range ops {
			ops[i] = o.action(i)
		}
		o.exec = &transaction{multi: product.NewMulti(ops, nil), replies: make([]resp.Value, len(ops))}
	}
	return o.exec
}

// eval is op.Eval for a MULTI.
func (t *transaction) eval(o *op, in *object.Input, v *object.View, m *object.Mutation) {
	t.view = v
	reply := t.multi.Eval(in, v, m)
	t.view = nil
	if m.WantsMore() {
		return
	}
	if !sameReply(reply, resp.Array(t.replies...)) {
		o.w.fail("I65 command", o.rec.commands[0].key, "EXEC replies %v, and its commands %v: %v", reply, t.replies, o.rec)
	}
	o.w.evaluated(o, in.Stamp)
}

// keyAt returns the key of command i as the core has loaded it. The model must not depend on the draft, which also lacks the deleted elements.
func (t *transaction) keyAt(i int, now object.HLC) *object.KeyState {
	k := t.view.Keys[i]
	k.Look(now)
	return &k
}
