package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// ErrOlderMembers was the error of an operation at LINEAR while a member had no registers.
//
// Deprecated: No operation returns it.
var ErrOlderMembers = errors.New("LINEAR needs every node of the cluster to run a version that has it; finish the upgrade first")

// Execution is the state of one operation's step at the primary. It may be used again after Begin.
//
// Deprecated: Use Assembly.
type Execution struct {
	// View holds the rows that the operation sees. The driver fills Row and Database of each key between Begin and Step.
	View object.View

	x request.Execution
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

// Optional methods of an Op.
type (
	// Barrier is an operation that reads and changes nothing, and waits for earlier transactions.
	//
	// Deprecated: Implement Operation, and set Needs.Barrier.
	Barrier = request.Barrier
	// Batch is an operation of Options.Batch that may shrink when it is evaluated.
	//
	// Deprecated: Implement Operation, and set Outcome.Batch and Outcome.Members.
	Batch = request.Batch
	// Leaver is an open operation that may turn out to need other slots.
	//
	// Deprecated: Implement Operation, and set Outcome.Left.
	Leaver = request.Leaver
	// Detacher is an operation that knows whether it points into the rows that it has read.
	//
	// Deprecated: Implement Operation, and set Outcome.Detached.
	Detacher = request.Detacher
)

// ReadSlot is SlotReader.Read as a step.
//
// Deprecated: Use a SlotReader.
func (p *Partition) ReadSlot(states []byte, m *wire.MultiRead, i int) (digest uint64, _ []byte) {
	p.beginStep()
	return new(SlotReader).Read(p, states, m, i)
}

// AskClaim is the former name of AskPermission.
//
// Deprecated: Use AskPermission.
const AskClaim = AskPermission

// ClaimOf is the former name of PermissionOf.
//
// Deprecated: Use PermissionOf.
func ClaimOf(m wire.Message) (ring.Partition, bool) { return PermissionOf(m) }

// Speculate is the former name of Hedge.
//
// Deprecated: Use Hedge.
func (p *Pace) Speculate(questions int) bool { return p.Hedge(questions) }
