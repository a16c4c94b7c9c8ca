package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/engine/object"
)

// ErrOlderMembers was the error of an operation at LINEAR while a member had no registers.
//
// Deprecated: No operation returns it.
var ErrOlderMembers = errors.New("LINEAR needs every node of the cluster to run a version that has it; finish the upgrade first")

// Barrier is an operation that reads and changes nothing, and waits for earlier transactions.
//
// Deprecated: Implement Operation, and set Needs.Barrier.
type Barrier interface {
	ForwardedOp
	// IsBarrier only marks the type.
	IsBarrier()
}

// Batch is an operation of Options.Batch that may shrink when it is evaluated.
//
// Deprecated: Implement Operation, and set Outcome.Batch and Outcome.Members.
type Batch interface {
	Op
	Len() int
}

// Leaver is an open operation that may turn out to need other slots.
//
// Deprecated: Implement Operation, and set Outcome.Left.
type Leaver interface {
	Left() bool
}

// Detacher is an operation that knows whether it points into the rows that it has read.
//
// Deprecated: Implement Operation, and set Outcome.Detached.
type Detacher interface {
	Detached() bool
}

// adapter makes an Operation of an Op that states its needs by having optional methods.
type adapter struct{ Op }

func (a adapter) Needs() (n Needs) {
	if sized, ok := a.Op.(interface{ Bytes() int }); ok {
		n.Bytes = sized.Bytes()
	}
	_, n.Barrier = a.Op.(Barrier)
	n.Forward, _ = a.Op.(ForwardedOp)
	n.Stored, _ = a.Op.(Storer)
	n.Recovery, _ = a.Op.(Recoverable)
	n.Guess, _ = a.Op.(Guesser)
	n.Effects, _ = a.Op.(Concluder)
	n.Errors, _ = a.Op.(ErrorWriter)
	n.Long, _ = a.Op.(LongOp)
	return n
}

func (a adapter) Outcome() (o Outcome) {
	if l, ok := a.Op.(Leaver); ok {
		o.Left = l.Left()
	}
	if d, ok := a.Op.(Detacher); ok {
		o.Detached = d.Detached()
	}
	if b, ok := a.Op.(Batch); ok {
		o.Batch, o.Members = true, b.Len()
	}
	return o
}

// Execution is the state of one operation's step at the primary. It may be used again after Begin.
//
// Deprecated: Use Assembly.
type Execution struct {
	// View holds the rows that the operation sees. The driver fills Row and Database of each key between Begin and Step.
	View object.View

	x execution
}

// Begin makes room for n keys, all without rows.
func (e *Execution) Begin(n int) { e.with(func() { e.x.Begin(n) }) }

// Step evaluates op at stamp and applies its changes to the rows of the view. It reports whether any row changed.
func (e *Execution) Step(op Op, stamp object.Stamp, random uint64) (changed bool) {
	e.with(func() { changed = e.x.Step(op, stamp, random) })
	return changed
}

// Release drops the rows, so that an idle Execution keeps no values alive.
func (e *Execution) Release() { e.with(e.x.Release) }

func (e *Execution) with(do func()) {
	e.x.View = e.View
	do()
	e.View = e.x.View
}
