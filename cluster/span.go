package cluster

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/spangate"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/engine/object"
)

// Span is one operation on keys of several slots of a cluster. It runs as one transaction, exactly once or not at all. Its Op is evaluated
// on this node, perhaps several times. If the Op is Open, its Input.Load waits for other nodes, with no mutex held. The Op may set
// Needs.Guess.
type Span struct {
	Op                    Op
	Write                 bool
	ReadLevel, WriteLevel Level // raised to QUORUM
	SlotOf                func(object.KeyRef) object.Slot
	Limits                SpanLimits

	// Results. In a batch, Partitions and Written are those of the whole batch.
	Err        error         // only a TimeoutError whose Progress is Unknown leaves open whether anything was stored
	Partitions int           // how many it has touched
	Written    []object.Slot // the slots that it has changed
}

// The limits of a Span.
type (
	// SpanLimits is span.Limits.
	SpanLimits = span.Limits
	// SpanLimitError is span.LimitError.
	SpanLimitError = span.LimitError
)

// The values of SpanLimitError.Limit.
const (
	SpanKeys  = span.LimitKeys
	SpanBytes = span.LimitBytes
	SpanTime  = span.LimitTime
)

// ErrAlone says that the node has become standalone, so a Span has stored nothing. It can run as a Joint.
var ErrAlone = span.ErrAlone

// Spans reports whether Options.Spans allows transactions over several slots.
func Spans(n *Node) bool { return n.spans.allowed != nil && n.spans.allowed() }

// run runs an operation, which is that of the members or their batch. It returns how many of the first members have their results.
func (h *spanHost) run(op Op, members []*Span) (done int) {
	first := members[0]
	t := span.Transaction{
		Op: op, Write: first.Write, ReadLevel: first.ReadLevel, WriteLevel: first.WriteLevel, SlotOf: first.SlotOf, Limits: first.Limits,
		Options: h.opts, Timeout: h.view.Timeout, Detach: h.detach,
	}
	err := t.Run(h)
	h.stats.add(&t)
	members = members[:spangate.Answered(op, len(members), err)]
	partitions := make([]int, len(t.Touched))
	for i, slot := range t.Touched {
		partitions[i] = h.partitions.of(slot).number
	}
	slices.Sort(partitions)
	partitions = slices.Compact(partitions)
	for _, s := range members {
		s.Err, s.Partitions = err, len(partitions)
		if err != nil {
			continue
		}
		s.Written = t.Written
		if op := dynamo.NeedsOf(s.Op).Stored; op != nil && len(t.Written) > 0 {
			op.Stored()
		}
	}
	return len(members)
}
