package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
)

// Types of the core that package server needs, under names of this package, so that server need not import the core.
type (
	// Level is how many replicas an operation needs, and whether fallbacks count; the zero Level is none.
	Level = quorum.Choice
	// LevelName is a Level without the choice whether fallbacks count.
	LevelName = quorum.Level
	// LevelError reports a level that this ring can never satisfy.
	LevelError = quorum.LevelError
	// UnavailableError reports a level that the reachable nodes cannot satisfy. Nothing was stored.
	UnavailableError = quorum.UnavailableError
	// KeyLevelError reports a key that does not allow the level of an operation. Nothing was stored.
	KeyLevelError = dynamo.KeyLevelError
	// TimeoutError reports an operation with an unknown outcome.
	TimeoutError = dynamo.TimeoutError
	// RemoteError is the error of the node that ran a forwarded operation.
	RemoteError = dynamo.RemoteError
	// ForwardedOp is an operation that can run on another node.
	ForwardedOp = dynamo.ForwardedOp
	// Op is an operation as the core sees it.
	Op = dynamo.Op
	// Operation is an Op that states its Needs.
	Operation = dynamo.Operation
	// Needs lists all that an operation can ask of a node. Its Long must be a LongOp, and Finish uses its Recovery if that is a ClientOp.
	Needs = dynamo.Needs
	// Outcome is the result of an evaluation, apart from its mutation and its reply.
	Outcome = dynamo.Outcome
	// ErrorWriter is a ForwardedOp that writes errors in its own form.
	ErrorWriter = dynamo.ErrorWriter
)

// The named levels, for Level.Level; numbers stand for themselves.
const (
	LevelAny         = quorum.Any
	LevelQuorum      = quorum.Quorum
	LevelAll         = quorum.All
	LevelLocalOne    = quorum.LocalOne
	LevelLocalQuorum = quorum.LocalQuorum
	LevelEachQuorum  = quorum.EachQuorum
	LevelLinear      = quorum.Linear
	// MaxReplicas is the greatest numeric level.
	MaxReplicas = quorum.MaxReplicas
)

// ErrStarting is for Options.Parse while the node cannot run the operations of clients yet. Another replica then runs the operation.
var ErrStarting = dynamo.ErrStarting

// Errors of operations that stored nothing.
var (
	ErrOverloaded = dynamo.ErrOverloaded
	ErrTooLarge   = dynamo.ErrTooLarge
	// ErrClockCeiling: no stamp could be issued below the durable ceiling.
	ErrClockCeiling = dynamo.ErrClockCeiling
)

// ParseLevel reads a level as clients write it: ONE, quorum, 3, ONE/SLOPPY.
func ParseLevel(text []byte) (Level, error) { return quorum.Parse(text) }

// Count says how many replicas have answered, or can answer, of how many.
type Count = quorum.Count

// Time is the clock in which the Deadline of a Call is kept: see Node.Time.
type Time = dynamo.Time
