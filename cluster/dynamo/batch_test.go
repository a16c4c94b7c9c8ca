package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// shrinkingBatch is a batch whose evaluation keeps only the first member.
type shrinkingBatch struct {
	request.Op
	members int
}

func (b *shrinkingBatch) Outcome() request.Outcome {
	return request.Outcome{Batch: true, Members: b.members}
}

func (b *shrinkingBatch) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	b.Op.Eval(in, v, m)
	b.members = 1
}

// Two reads wait behind a transaction, and then run as one batch. The read that the batch leaves out must begin again.
func TestReadOnlyBatchShrinks(t *testing.T) {
	c := newTrial(t, 3, 3, local.Limits{})
	a, linear := c.node(1), quorum.Choice{Level: quorum.Linear}
	batches := 0
	a.p.en.Opts.Batch = func(ops []request.Op) (request.Op, int) {
		batches++
		return &shrinkingBatch{Op: ops[0], members: len(ops)}, len(ops)
	}
	c.begin(a, opIncr("k"), true, linear, linear)
	c.deliver(anything)
	c.begin(a, opIncr("k"), true, linear, linear)
	first := c.begin(a, opGet("k"), false, linear, linear)
	second := c.begin(a, opGet("k"), false, linear, linear)
	c.deliver(anything)
	if batches != 1 {
		t.Fatalf("%d batches were made", batches)
	}
	c.done(first, "2")
	c.done(second, "2")
}
