package executor

import (
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/server/command"
)

// Batch implements cluster.Options.Batch for steps, and for the operations of a Receiver.
func Batch(ops []request.Op) (all request.Op, n int) {
	members := make([]command.Member, 0, len(ops))
	for _, op := range ops {
		m, ok := memberOf(op)
		if !ok {
			break
		}
		members = append(members, m)
	}
	began := time.Now()
	b := command.NewBatch(members, &batchEvaluations, func() int64 { return int64(time.Since(began)) })
	if b == nil {
		return nil, 0
	}
	return batchOp{b}, b.Len()
}

// memberOf returns an operation as a member of a batch; false if it has to run alone.
func memberOf(op request.Op) (command.Member, bool) {
	switch op := op.(type) {
	case *Step:
		m := command.Member{Op: op.op, Reply: &op.Reply, State: &op.batched}
		if op.noLoop != nil {
			m.SoleKeys = &op.soleKeys
		}
		return m, op.panicked == nil
	case *forwardedOp:
		return command.Member{Op: op.op, Reply: &op.reply, State: &op.batched}, true
	}
	return command.Member{}, false
}

// batchEvaluations has the buffers in which batches are evaluated.
//
//lint:global spare memory, which nothing depends on
var batchEvaluations sync.Pool

// batchOp is the operation that Batch returns. The node handles the needs of each member separately.
type batchOp struct{ *command.Batch }

var _ request.Op = batchOp{}

// Needs implements request.Op.
func (b batchOp) Needs() request.Needs {
	return request.Needs{Guess: b, Discovery: b, Compound: b, Events: b}
}

// Outcome implements request.Op.
func (b batchOp) Outcome() request.Outcome { return request.Outcome{Batch: true, Members: b.Len()} }
