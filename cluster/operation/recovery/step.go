package recovery

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// Kind says what the driver does for a Step.
type Kind uint8

// The kinds of steps. A driver does not recover the operations that it runs for a step.
const (
	// Sleep waits for Duration.
	Sleep Kind = iota + 1
	// Rerun runs the client's operation again.
	Rerun
	// Write runs Op as a plain write, in the slot and at the levels of the call.
	Write
	// Ask sends Question to Node, which may be this node, and waits at most for Duration. That node calls Answer.
	Ask
	// AdvanceClock makes the node's hybrid clock observe Clock.
	AdvanceClock
	// Resend runs the client's transaction as Try. The operation may hold the reply of an earlier try, so that try's memory must stay intact.
	Resend
)

// Step is one thing that a Machine needs done.
type Step struct {
	Kind     Kind
	Duration timing.Time
	// Until ends a Rerun, a Resend or a Write, if its usual timeout has not ended it before.
	Until    timing.Time
	Op       request.ForwardedOp
	Try      request.Try
	Node     object.NodeID
	Question []byte
	Clock    object.HLC

	// The driver sets the results.
	Err    error
	Answer []byte
}

// Decision is a branch that a Machine has taken.
type Decision int

// The decisions.
const (
	RanAgain Decision = iota
	ReplicasBack
	OutOfTime
	ClientGone
	NotRecoverable
	WaitedForLimit
	AskedAgain
	Resent
	ResendFailed
	PopStored
	PopAtFallback
	PopFound
	PopRenewed
	PopUnknown

	// Decisions is the number of decisions.
	Decisions = iota
)

// String describes the decision.
func (d Decision) String() string {
	return [Decisions]string{
		RanAgain:       "ran again",
		ReplicasBack:   "replicas are back",
		OutOfTime:      "out of time",
		ClientGone:     "client has gone",
		NotRecoverable: "not recoverable",
		WaitedForLimit: "waited for the limit",
		AskedAgain:     "asked again",
		Resent:         "resent",
		ResendFailed:   "resend failed",
		PopStored:      "pop stored here",
		PopAtFallback:  "pop at a fallback",
		PopFound:       "pop found",
		PopRenewed:     "pop renewed",
		PopUnknown:     "pop unknown",
	}[d]
}
