package cluster

import (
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

	// Results.
	Err        error         // only a TimeoutError whose Progress is Unknown leaves open whether anything was stored
	Partitions int           // how many it has touched
	Written    []object.Slot // the slots that it has changed
}

// Spanner takes the place of a node's own two-phase commit.
type Spanner struct {
	Ready func() bool   // reports whether transactions over several slots are turned on; nil: never
	Run   func([]*Span) // has the contract of RunSpans
}

// IsReady reports whether Run may be called.
func (s *Spanner) IsReady() bool { return s.Ready != nil && s.Run != nil && s.Ready() }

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
