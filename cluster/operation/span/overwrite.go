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
	siblings := func(key object.KeyRef) bool { return o.KeepsSiblings(key.Name) }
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
	for _, call := range w {
		for i := 0; i < len(call.items) && len(call.Results) == len(call.items); i++ {
			if call.Message.Steps[i].Kind == wire.SlotOverwrite {
				outcomes[call.items[i]].result = &call.Results[i]
			}
		}
	}
	for i, call := range calls {
		o := &outcomes[i]
		if o.follower != s.self && w.find(o.follower).Results == nil {
			o.follower = 0
		}
		if o.result != nil && !o.result.Done { // the lock goes on as a Call
			call.Step.Overwrites = o.result.Busy && o.follower != 0
			o.result = nil
		}
	}
	c.Recycle(w)
	countAgreed(h, calls, outcomes)
	return outcomes
}
