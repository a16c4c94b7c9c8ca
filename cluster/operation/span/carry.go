package span

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// votePatience is how long a node may take to vote. After that a Call asks all replicas, of which any two are enough.
const votePatience = 200 * timing.Millisecond

// newCarrier returns the stepper for Prepare, Check and Commit; nil unless all slots qualify. With a mixture of Calls and multi-steps, one
// kind would wait for the other.
func (c *committer) newCarrier() *stepper {
	s := c.stepper
	if s == nil || c.crowded || len(c.writers) > 0 && c.WriteLevel != atQuorum() {
		return nil
	}
	unfit := func(p *part) bool { return !s.serves(c.courier, p.slot) || !s.carries(p) }
	if slices.ContainsFunc(c.writers, unfit) || slices.ContainsFunc(c.readers, unfit) {
		return nil
	}
	return s
}

// carries reports whether the votes of a slot meet QUORUM without the rows, and cross to other datacenters no more often than in a round.
func (s *stepper) carries(p *part) bool {
	list := s.replicas(p.slot)
	if len(list) != maxMultiReplicas || object.NodeID(list[0]) != p.lender {
		return false
	}
	return slices.Contains(list, ring.NodeID(s.self)) || !slices.ContainsFunc(list, func(id ring.NodeID) bool { return !s.near(id) })
}

// carry runs a Commit, or a window of Prepares and Checks, as multi-steps. It returns the calls that are left, which repeat their steps.
func (c *committer) carry(calls []*Call) (left []*Call) {
	s := c.carrier
	if s == nil || s.silent || len(calls) == 0 || !areSmall(calls) {
		return calls
	}
	s.template.Delay, s.template.Last = calls[0].Step.Delay, calls[0].Step.Last
	x := exchange{stepper: s, calls: calls, patience: votePatience, followerPatience: votePatience}
	x.early = slices.ContainsFunc(calls, s.syncsElsewhere)
	var primaries []object.NodeID
	for _, call := range calls {
		if id := s.primary(call.Slot); !slices.Contains(primaries, id) {
			primaries = append(primaries, id)
		}
	}
	asked := func(id object.NodeID) bool { return slices.Contains(primaries, id) }
	x.atPrimary = func(call *Call) wire.SlotStep {
		step := wire.SlotStep{Kind: wire.SlotCheck, Slot: call.Slot, Token: call.Step.Token, Peer: s.follower(call.Slot, asked)}
		if e := call.Step.Entry; e != nil {
			step.Kind, step.Entry, step.Notes = wire.SlotPropose, e, call.Step.Notes
		}
		return step
	}
	x.atFollower = func(step *wire.SlotStep, r *wire.SlotResult, _ wave) (object.NodeID, wire.SlotStep) {
		if r.Carried == nil {
			return 0, wire.SlotStep{}
		}
		return step.Peer, wire.SlotStep{Kind: wire.SlotVote, Slot: step.Slot, Peer: s.primary(step.Slot), Entry: step.Entry, Carried: r.Carried}
	}
	for i, o := range x.run(c.courier, c.host) {
		call := calls[i]
		if !o.agreed() {
			left = append(left, call)
			continue
		}
		call.Step.Reply, c.bySlot[call.Slot].voter = wire.StepReply{Verdict: wire.VerdictDone, Enough: true}, o.follower
	}
	return left
}

// syncsElsewhere reports whether a call needs a sync at two peers.
func (s *stepper) syncsElsewhere(call *Call) bool {
	e := call.Step.Entry
	return e != nil && e.Synced() && !slices.Contains(s.replicas(call.Slot), ring.NodeID(s.self))
}

// runDecision runs a Commit, or a question for its outcome. The leader of a carried decision waits for SlotApply, which must be sure to follow.
func (c *committer) runDecision(call *Call) {
	calls := []*Call{call}
	if call.Step.Kind == wire.StepCommit && c.Home == nil && c.writers[0].together && c.answersEarly() {
		calls = c.carry(calls)
	}
	_ = c.runCalls(calls, nil) // it returns only the errors of its last argument
}

// applier has entries applied by multi-steps.
type applier struct {
	*stepper
	slots []preparedSlot
	sent  wave
	home  bool // the home slot may use multi-steps too
}

// applyInWindows has prepared entries applied by multi-steps, and waits for that. It leaves the other entries to the finisher.
func (c *committer) applyInWindows(f *finisher) {
	if c.stepper == nil || !c.entriesSuffice() {
		return
	}
	f.left = f.left[:0]
	for from := 1; from < len(c.writers); from += window {
		to := min(from+window, len(c.writers))
		if c.stepper.silent || !areSmall(c.steps[from:to]) {
			for _, p := range c.writers[from:to] {
				f.left = append(f.left, preparedSlot{slot: p.slot, enough: true})
			}
		} else if a := c.applyTogether(f, c.writers[from:to]); a != nil {
			missed := a.drop(c.courier, f)
			f.left = append(f.left, missed...)
			countDone(c.host, len(a.slots)-len(missed), 0)
		}
	}
}

// applyTogether sends SlotApply for the writers that qualify, and adds the other writers to the finisher. It returns nil if none qualifies.
// REQUIRES: entriesSuffice, and there is a stepper.
//
// These rows do not travel behind the primary's earlier messages. So only slots qualify whose keys were free and in sync at the Lock, or
// are overwritten.
func (c *committer) applyTogether(f *finisher, writers []*part) *applier {
	a := &applier{stepper: c.stepper, home: c.writers[0].together, slots: make([]preparedSlot, 0, len(writers))}
	for _, p := range writers {
		switch slot := (preparedSlot{slot: p.slot, enough: true}); {
		case p.slot == f.home && p.voter == 0: // its leader has counted the votes, and sent the rows
		case p.together:
			a.addApplies(p, p.step.Entry)
			a.slots = append(a.slots, slot)
		default:
			f.left = append(f.left, slot)
		}
	}
	if len(a.slots) == 0 {
		return nil
	}
	a.send(c.courier, c.host.Now(), a.sent, multiPatience)
	return a
}

// addApplies adds a step for each replica of the next slot. The follower that did not vote for a carried entry gets the entry.
func (a *applier) addApplies(p *part, e *wire.Entry) {
	for _, id := range a.replicas(p.slot) {
		to, step := object.NodeID(id), wire.SlotStep{Kind: wire.SlotApply, Slot: p.slot}
		if p.voter != 0 && to != p.voter && to != p.lender {
			step.Peer, step.Entry = p.lender, e
		}
		a.add(&a.sent, to, step, len(a.slots))
	}
}

// drop waits for the replicas, and has the prepared entries dropped. It returns the slots that need Finish.
//
// An entry is dropped only if all replicas have its rows. Otherwise Finish has the primary send the rows, or keep hints.
func (a *applier) drop(c Courier, f *finisher) (missed []preparedSlot) {
	a.await(c, a.sent)
	stored := make([]int, len(a.slots))
	a.sent.eachDone(func(call *MultiCall, i int) { stored[call.items[i]]++ })
	c.Recycle(a.sent)
	for i, p := range a.slots {
		if stored[i] < len(a.replicas(p.slot)) {
			missed = append(missed, p)
		} else if p.slot != f.home {
			c.Drop(a.primary(p.slot), wire.SlotDrop{Attempt: f.id, Slot: p.slot})
		}
	}
	return missed
}

// conclude is finisher.conclude for a transaction with an applier. calls are the ended calls of the finisher.
func (a *applier) conclude(h Host, f *finisher, calls []*Call) {
	missed := finisher{id: f.id, level: f.level, left: a.drop(h, f)}
	forget := h.Run
	if a.home && len(missed.left) == 0 {
		forget = func([]*Call) { h.Drop(a.primary(f.home), wire.SlotDrop{Attempt: f.id, Slot: f.home}) }
	}
	f.left = append(f.left, missed.left...)
	f.conclude(h, append(calls, missed.send(h)...), forget)
}
