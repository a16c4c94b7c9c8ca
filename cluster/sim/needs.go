package sim

import "github.com/rondokv/rondo/cluster/dynamo"

var _ dynamo.Operation = (*op)(nil)

// Needs implements dynamo.Operation.
func (o *op) Needs() dynamo.Needs { return dynamo.Needs{Forward: o, Recovery: o} }

// Outcome implements dynamo.Operation.
func (*op) Outcome() dynamo.Outcome { return dynamo.Outcome{} }

// Needs implements dynamo.Operation.
func (o guessingOp) Needs() dynamo.Needs {
	needs := o.op.Needs()
	needs.Guess, needs.Discovery = o, o
	return needs
}
