package span

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Resolve does for the entry of a dynamo.EventDoubt what its coordinator has left undone. It tries once: the partition reports the entry
// again while it stays. Any number of nodes may resolve an entry, also while the coordinator is alive.
func Resolve(h Host, e *wire.Entry) error { return ResolveAll(h, []*wire.Entry{e}) }

// ResolveAll is Resolve for one decision, or for several prepared entries of one attempt. It asks for their outcome only once.
func ResolveAll(h Host, entries []*wire.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	e := entries[0]
	step := func(slot object.Slot, kind wire.StepKind) *Call {
		return newCall(slot, atQuorum(), wire.Step{Kind: kind, ID: e.Span.ID})
	}
	do := func(calls ...*Call) error { return run(h, calls, (*Call).failure) }
	if !e.Prepared() {
		calls := make([]*Call, len(e.Span.Others))
		for i, slot := range e.Span.Others {
			calls[i] = step(slot, wire.StepFinish)
		}
		if err := do(calls...); err != nil {
			return err
		}
		return do(step(e.Slot, wire.StepForget))
	}
	doAll := func(kind wire.StepKind) (first error) { // a slot that fails must not keep the others locked
		for some := range slices.Chunk(entries, window) {
			calls := make([]*Call, len(some))
			for i, e := range some {
				calls[i] = step(e.Slot, kind)
			}
			first = cmp.Or(first, do(calls...))
		}
		return first
	}
	outcome := step(e.Span.Home, wire.StepOutcome)
	switch err := do(outcome); {
	case err == nil:
		return doAll(wire.StepFinish)
	case errors.Is(err, errLost):
		return doAll(wire.StepRelease)
	case outcome.Err == nil && outcome.Step.Reply.Verdict == wire.VerdictRunning:
		return nil
	default:
		return err
	}
}
