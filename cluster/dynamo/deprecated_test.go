package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/engine/object"
)

// optionalOp has every optional method, and is no Operation.
type optionalOp struct {
	ForwardedOp
	left, detached bool
}

func (*optionalOp) Bytes() int { return 7 }

func (*optionalOp) IsBarrier() {}

func (*optionalOp) Stored() {}

func (*optionalOp) WantsReceipt() bool { return true }

func (*optionalOp) Likely() []object.KeyRef { return nil }

func (*optionalOp) Concludes() bool { return true }

func (*optionalOp) Conclude() {}

func (*optionalOp) AppendError(dst []byte, _ error) []byte { return dst }

func (*optionalOp) Unfinished() bool { return true }

func (*optionalOp) Len() int { return 3 }

func (o *optionalOp) Left() bool { return o.left }

func (o *optionalOp) Detached() bool { return o.detached }

// statedOp has the optional methods too, but its fields count.
type statedOp struct{ optionalOp }

func (o *statedOp) Needs() Needs { return Needs{Stored: o} }

func (*statedOp) Outcome() Outcome { return Outcome{Left: true} }

func TestOptionalMethodsBecomeFields(t *testing.T) {
	all := func(o *optionalOp) Needs {
		return Needs{Bytes: 7, Barrier: true, Forward: o, Stored: o, Recovery: o, Guess: o, Effects: o, Errors: o, Long: o}
	}
	left, detached, stated := &optionalOp{left: true}, &optionalOp{detached: true}, &statedOp{}
	for _, c := range []struct {
		name    string
		op      Op
		needs   Needs
		outcome Outcome
	}{
		{"plain", &ExpiryOp{}, Needs{}, Outcome{}},
		{"left", left, all(left), Outcome{Left: true, Batch: true, Members: 3}},
		{"detached", detached, all(detached), Outcome{Detached: true, Batch: true, Members: 3}},
		{"stated", stated, Needs{Stored: stated}, Outcome{Left: true}},
	} {
		var needs Needs
		var outcome Outcome
		allocs := testing.AllocsPerRun(100, func() { needs, outcome = NeedsOf(c.op), OutcomeOf(c.op) })
		if needs != c.needs || outcome != c.outcome || allocs != 0 {
			t.Errorf("%s: %+v and %+v with %v allocations, want %+v and %+v with none", c.name, needs, outcome, allocs, c.needs, c.outcome)
		}
	}
}
