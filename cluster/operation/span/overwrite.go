package span

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A transaction of overwrites, such as MSET, depends on no old value. So no follower compares its keys. Its stamp must still exceed the stamp
// of every acknowledged write, and the clocks of a majority are enough for that.

// onlyOverwrites reports whether an operation replaces its keys without a look at them.
func onlyOverwrites(reads *object.ReadSet, o *local.Options) bool {
	siblings := func(key object.KeyRef) bool { return o.KeepsSiblings != nil && o.KeepsSiblings(key.Name) }
	return reads.Blind && !reads.Local && !reads.Open && len(reads.Elements) == 0 && !slices.ContainsFunc(reads.Keys, siblings)
}

// lockForOverwrite is lock in one round trip. A slot is agreed once one follower has replied too, to whichever step.
func (s *stepper) lockForOverwrite(c Courier, h Host, calls []*Call) []outcome {
	var w wave
	for i, call := range calls {
		s.add(&w, s.primary(call.Slot), wire.SlotStep{Kind: wire.SlotOverwrite, Slot: call.Slot, Keys: call.Step.Keys}, i)
	}
	outcomes := make([]outcome, len(calls))
	for i, call := range calls {
		follower := s.follower(call.Slot, w.has)
		if follower != s.self && w.find(follower) == nil {
			s.add(&w, follower, wire.SlotStep{Kind: wire.SlotClock, Slot: call.Slot}, i)
			w.find(follower).limit(comparePatience)
		}
		outcomes[i].follower = follower
	}
	s.send(c, h.Now(), w, multiPatience)
	s.await(c, w)
	w.eachDone(func(call *MultiCall, i int) {
		if call.Message.Steps[i].Kind == wire.SlotOverwrite {
			outcomes[call.items[i]].result = &call.Results[i]
		}
	})
	replied := func(id object.NodeID) bool { return id == s.self || w.find(id).Results != nil }
	for i, call := range calls {
		if !replied(outcomes[i].follower) {
			outcomes[i].follower = 0
		}
		// A declined lock goes on as a Call.
		call.Step.Overwrites = outcomes[i].follower != 0 && replied(s.primary(call.Slot))
	}
	c.Recycle(w)
	countAgreed(h, calls, outcomes)
	return outcomes
}
