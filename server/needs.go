package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

var (
	_ cluster.Operation = (*step)(nil)
	_ cluster.Operation = (*forwardedOp)(nil)
	_ cluster.Operation = batchOp{}
)

// Needs implements cluster.Operation.
func (t *step) Needs() cluster.Needs {
	return cluster.Needs{Bytes: t.Bytes(), Forward: t, Stored: t, Recovery: t, Guess: t}
}

// Outcome implements cluster.Operation. A script is never detached, since it may publish the values that it has read.
func (t *step) Outcome() cluster.Outcome {
	if _, script := command.Inner(t.op).(*command.Program); script {
		return cluster.Outcome{Left: command.Left(t.op)}
	}
	kind := t.reply.Kind
	return cluster.Outcome{Detached: kind == resp.KindInt || kind == resp.KindBulks || kind == resp.KindSimple || kind == resp.KindNil}
}

// Needs implements cluster.Operation.
func (o *forwardedOp) Needs() cluster.Needs {
	return cluster.Needs{Forward: o, Stored: o, Effects: o, Errors: o, Long: o}
}

// Outcome implements cluster.Operation.
func (o *forwardedOp) Outcome() cluster.Outcome { return cluster.Outcome{Left: command.Left(o.op)} }

// batchOp is the operation that Batch returns. The node handles the needs of each member separately.
type batchOp struct{ *command.Batch }

// Needs implements cluster.Operation.
func (b batchOp) Needs() cluster.Needs { return cluster.Needs{Guess: b} }

// Outcome implements cluster.Operation.
func (b batchOp) Outcome() cluster.Outcome { return cluster.Outcome{Batch: true, Members: b.Len()} }
