package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/span"
)

// Sized is an operation that knows how many bytes its client sent.
//
// Deprecated: Implement Operation, and set Needs.Bytes.
type Sized interface{ Bytes() int }

// Batch is an operation that runs the operations of several clients.
//
// Deprecated: Implement Operation, and set Outcome.Batch and Outcome.Members.
type Batch = dynamo.Batch //nolint:staticcheck // the alias is deprecated too

// StartJoint runs a joint operation. When it returns, its writes are visible.
//
// Deprecated: use Start with Call.Multi, which also works in a cluster.
func (n *Node) StartJoint(j *Joint) { j.start(n) }

// FinishAll is Finish for the calls and joint operations of one client. It too waits for all commits before all reads.
//
// Deprecated: use Finish with Call.Multi.
func (n *Node) FinishAll(calls []*Call, joints []*Joint) {
	for _, j := range joints {
		j.settle()
	}
	n.Finish(calls)
	for _, j := range joints {
		j.awaitSeen()
	}
}

// RunSpans runs the operations of one client in their order, and returns when they may be answered.
// All operations after one that gets ErrAlone get that error too.
//
// Deprecated: use Start and Finish with Call.Multi, which also work on a standalone node.
func RunSpans(n *Node, spans []*Span) {
	for i, s := range spans {
		if i > 0 && errors.Is(spans[i-1].Err, ErrAlone) {
			s.Err = ErrAlone
			continue
		}
		s.ReadLevel.Level, s.WriteLevel.Level = cmp.Or(s.ReadLevel.Level, LevelQuorum), cmp.Or(s.WriteLevel.Level, LevelQuorum)
		t := span.Transaction{Op: s.Op, Write: s.Write, ReadLevel: s.ReadLevel, WriteLevel: s.WriteLevel, SlotOf: s.SlotOf, Limits: s.Limits}
		result, err := n.coordinator.Run(&t, false)
		s.Partitions, s.Written, s.Err = result.Partitions, result.Written, err
	}
	if n.evictor.Behind() && slices.ContainsFunc(spans, func(s *Span) bool { return s.Write }) {
		n.evictor.Throttle()
	}
}

// AskAllWithin is Node.AskAll with another timeout.
//
// Deprecated: Use Node.AskAllWithin.
func AskAllWithin(n *Node, q ask.Question, body []byte, timeout time.Duration) (answers [][]byte) {
	return n.AskAllWithin(q, body, timeout)
}

// PauseTransactions begins a pause.
//
// Deprecated: Use Node.PauseTransactions.
func PauseTransactions(n *Node, lease time.Duration) *Pause { return n.PauseTransactions(lease) }

// SettleTransactions runs a barrier in each partition of which the node is a replica.
//
// Deprecated: Use Node.SettleTransactions.
func SettleTransactions(ctx context.Context, n *Node) (unreachable int, err error) {
	return n.SettleTransactions(ctx)
}

// SaveCounts returns the counts for Options.Counts, nil while they are not known. REQUIRES: Close has returned.
//
// Deprecated: The store has the counts.
func (n *Node) SaveCounts() []byte { return n.counts.Save() }

// Spans reports whether the node runs transactions over several slots.
//
// Deprecated: Every node does.
func Spans(*Node) bool { return true }

// ErrOlderMembers was the error of an operation at LINEAR while a member had no registers.
//
// Deprecated: No operation returns it.
var ErrOlderMembers = dynamo.ErrOlderMembers

// Bundle has no effect.
//
// Deprecated: the calls of all connections share the writes of links and of the log by themselves.
type Bundle struct{}

// Send does nothing, since messages are never held back.
func (*Bundle) Send() {}
