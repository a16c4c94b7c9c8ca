package span

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// finisher has the prepared entries of a committed transaction applied. It refers to nothing of the operation, so it may outlive the answer.
type finisher struct {
	id    object.Stamp
	home  object.Slot
	level quorum.Choice
	left  []preparedSlot
}

// preparedSlot is a slot whose entry waits for Finish.
type preparedSlot struct {
	slot   object.Slot
	enough bool // wire.StepReply.Enough
}

// finishTries is how often the coordinator sends a Finish. After that the slot's primary asks the home slot by itself.
const finishTries = 3

// enough reports whether the level is met although the remaining entries are not applied.
func (f *finisher) enough() bool {
	return !slices.ContainsFunc(f.left, func(p preparedSlot) bool { return !p.enough })
}

// calls returns a Finish for each remaining entry.
func (f *finisher) calls() []*Call {
	calls := make([]*Call, len(f.left))
	for i, p := range f.left {
		calls[i] = newCall(p.slot, f.level, wire.Step{Kind: wire.StepFinish, ID: f.id})
	}
	return calls
}

// send runs calls, and returns them.
func (f *finisher) send(h Host) []*Call {
	calls := f.calls()
	_ = run(h, calls, nil) // it returns only the errors of its last argument
	return calls
}

// complete repeats the ended calls that have failed. It reports whether the rows meet the level.
func (f *finisher) complete(h Host, calls []*Call) (met bool) {
	met = true
	for failures := new(pauses); ; calls = f.send(h) {
		failed := f.left[:0]
		for i, call := range calls {
			if call.failure() != nil {
				failed = append(failed, f.left[i])
			} else if call.Step.Reply.Verdict != wire.VerdictDone && !txn.MajorityMeets(f.level.Level) {
				met = false
			}
		}
		f.left = failed
		if len(failed) == 0 || failures.tries+1 == finishTries || !failures.sleep(h) {
			return met && f.enough()
		}
	}
}

// conclude is complete for the coordinator, which then has the decision dropped. forget is Run or Post of the host.
func (f *finisher) conclude(h Host, calls []*Call, forget func([]*Call)) (met bool) {
	met = f.complete(h, calls)
	if len(f.left) == 0 {
		forget([]*Call{newCall(f.home, atQuorum(), wire.Step{Kind: wire.StepForget, ID: f.id})})
	}
	return met
}

// meetsEntries reports whether an operation at a level waits for the prepared entries of its keys.
func meetsEntries(level quorum.Choice) bool {
	return !level.Sloppy && (level.Level == quorum.Quorum || level.Level == quorum.Linear || level.Level == quorum.All)
}

// Resolve does for the entry of a local.EventDoubt what its coordinator has left undone. It tries once: the partition reports the entry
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
