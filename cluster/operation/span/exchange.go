package span

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// exchange takes the steps of one window to their primaries, and each result to one follower. That is one round trip if this node is a
// replica of all slots:
//
//	this node as a primary ── the peers as primaries, and as followers of this node ── the followers of the peers, usually this node
//
// Otherwise the followers need a round trip of their own. Primaries then need not sync before they reply, since that round trip can confirm their votes:
//
//	all primaries, Early ── all followers, and SlotConfirm at the peers that are primaries
//
// Invariant: a follower's step comes after its primary's step. An earlier step could miss a write or a ballot that the primary lacks too.
type exchange struct {
	*stepper
	calls []*Call
	// patience is how long a node may take, and followerPatience the same for a peer that is no primary.
	patience, followerPatience timing.Time
	early                      bool // peers propose with wire.SlotStep.Early
	// These make the steps. The wave of atFollower has the peers that are asked anyway. atFollower returns node 0 for a malformed result.
	atPrimary  func(*Call) wire.SlotStep
	atFollower func(*wire.SlotStep, *wire.SlotResult, wave) (object.NodeID, wire.SlotStep)
}

// outcome is the durable result of a call's steps.
type outcome struct {
	result   *wire.SlotResult // the primary's; nil unless it has done its step
	follower object.NodeID    // 0 unless it has done its step
	unsure   bool             // the primary has replied early, and has not confirmed its vote
}

func (o outcome) agreed() bool { return o.result != nil && !o.unsure && o.follower != 0 }

// run returns the outcomes by call.
func (x *exchange) run(c Courier, h Host) []outcome {
	var own, peers, last wave
	for i, call := range x.calls {
		to, step := x.primary(call.Slot), x.atPrimary(call)
		if to == x.self {
			x.add(&own, to, step, i)
			continue
		}
		step.Early = x.early && step.Kind == wire.SlotPropose
		x.add(&peers, to, step, i)
	}
	x.send(c, h.Now(), own, x.patience)
	if x.early { // a vote would keep the peers' replies waiting for a sync
		x.addFollowers(&last, own)
	} else {
		x.addFollowers(&peers, own)
	}
	x.send(c, h.Now(), peers, x.patience)
	x.await(c, peers)
	x.addFollowers(&last, peers)
	x.send(c, h.Now(), last, x.patience)
	x.await(c, last)
	x.await(c, own)

	outcomes := make([]outcome, len(x.calls))
	for _, w := range [...]wave{own, peers, last} {
		w.eachDone(func(call *MultiCall, i int) {
			switch o, step := &outcomes[call.items[i]], &call.Message.Steps[i]; {
			case forFollower(step):
				o.follower = call.To
			case step.Kind == wire.SlotConfirm:
				o.unsure = false
			default:
				o.result, o.unsure = &call.Results[i], step.Early
			}
		})
		c.Recycle(w)
	}
	countAgreed(h, x.calls, outcomes)
	return outcomes
}

// countAgreed is countDone for the outcomes of calls.
func countAgreed(h Host, calls []*Call, outcomes []outcome) {
	steps, keys := 0, 0
	for i, o := range outcomes {
		if o.agreed() {
			steps, keys = steps+1, keys+len(calls[i].Step.Keys)
		}
	}
	countDone(h, steps, keys)
}

// addFollowers adds a step to a wave for each result of a primary in an earlier wave.
func (x *exchange) addFollowers(w *wave, earlier wave) {
	primaries := len(*w)
	earlier.eachDone(func(call *MultiCall, i int) {
		step := &call.Message.Steps[i]
		if forFollower(step) {
			return
		}
		if to, next := x.atFollower(step, &call.Results[i], *w); to != 0 {
			x.add(w, to, next, call.items[i])
		}
		if step.Early {
			x.add(w, call.To, wire.SlotStep{Kind: wire.SlotConfirm, Slot: step.Slot}, call.items[i])
		}
	})
	for _, call := range (*w)[primaries:] {
		if call.To != x.self {
			call.limit(x.followerPatience)
		}
	}
}

func forFollower(s *wire.SlotStep) bool { return s.Kind == wire.SlotCompare || s.Kind == wire.SlotVote }
