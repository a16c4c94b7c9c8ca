package sim

import (
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	product "github.com/rondokv/rondo/server/command"
)

// batchOp runs operations in the product's Batch.
type batchOp struct {
	*product.Batch
	members []*op
}

// batchOf is local.Options.Batch. By the batch's clock some members are slow, so the batch leaves the later members out.
func (n *node) batchOf(ops []request.Op) (request.Op, int) {
	b := new(batchOp)
	var members []product.Member
	for _, each := range ops {
		o, ok := each.(*op)
		if !ok {
			break
		}
		b.members, members = append(b.members, o), append(members, product.Member{Op: o.real, Reply: &o.reply, State: &o.member})
	}
	var clock Time
	b.Batch = product.NewBatch(members, nil, func() int64 {
		if n.random.chance(0.1) {
			clock += 30 * millisecond
		}
		return int64(clock)
	})
	if b.Batch == nil {
		return nil, 0
	}
	return b, b.Len()
}

// Needs implements request.Op.
func (b *batchOp) Needs() request.Needs {
	return request.Needs{Guess: b, Discovery: b, Compound: b, Events: b}
}

// Outcome implements request.Op.
func (b *batchOp) Outcome() request.Outcome { return request.Outcome{Batch: true, Members: b.Len()} }

// Eval implements request.Op.
func (b *batchOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	p, members := &pass{batched: true}, b.members[:b.Len()]
	for _, o := range members {
		o.beginEval(p)
	}
	p.run(in, func(in *object.Input) { b.Batch.Eval(in, v, m) })
	for i, o := range members {
		o.endEval(i < b.Len() && !m.WantsMore())
		if o.member.Alone && !o.rec.leavesBatches() && !o.w.plan.padded { // a batch hides the panic of a member in this way
			o.w.fail("I65 command", o.rec.commands[0].key, "it has dissolved a small batch: %v", o.rec)
		}
		if o.rec.spans {
			o.rec.batchKeys = b.Reads().Keys
		}
	}
}
