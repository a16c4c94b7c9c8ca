package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
)

var _ dynamo.Operation = (*op)(nil)

// Needs implements dynamo.Operation. As on a real node, a sweep cannot be forwarded: a Forward does not carry Request.Aside.
func (o *op) Needs() dynamo.Needs {
	needs := dynamo.Needs{Forward: o, Recovery: o, Compound: o}
	if o.rec.commands[0].verb.sweeps() {
		needs.Forward = nil
	}
	return needs
}

// IsCompound implements dynamo.Compounder.
func (o *op) IsCompound() bool { return len(o.rec.commands) > 1 }

// IsCompound implements dynamo.Compounder.
func (b batchOp) IsCompound() bool { return slices.ContainsFunc(b, (*op).IsCompound) }

// Outcome implements dynamo.Operation.
func (*op) Outcome() dynamo.Outcome { return dynamo.Outcome{} }

// Needs implements dynamo.Operation.
func (o guessingOp) Needs() dynamo.Needs {
	needs := o.op.Needs()
	needs.Guess, needs.Discovery = o, o
	return needs
}
