package span

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// scriptedCourier is a scriptedHost on node 1 that carries multi-steps. It names a step by its kind, its slot and the role of its node, as
// in "apply 2 at follower", and does all steps except the declined steps.
type scriptedCourier struct {
	*scriptedHost
	ring     *ring.Ring
	sick     object.NodeID
	declined string
	carries  bool // no register is crowded
	dropped  []object.Slot
	locked   []object.Slot // whose replies have been awaited, or are this node's
}

func (c *scriptedCourier) Ring() *ring.Ring              { return c.ring }
func (c *scriptedCourier) Healthy(id object.NodeID) bool { return id != c.sick }

func (*scriptedCourier) Flush() {}

func (c *scriptedCourier) Drop(to object.NodeID, d wire.SlotDrop) {
	if c.dropped = append(c.dropped, d.Slot); c.roleOf(to, d.Slot) != "primary" {
		c.t.Errorf("slot %d is dropped at a follower", d.Slot)
	}
}

func (c *scriptedCourier) roleOf(id object.NodeID, slot object.Slot) string {
	if c.ring.Lookup(ring.Slot(slot))[0] == ring.NodeID(id) {
		return "primary"
	}
	return "follower"
}

func (c *scriptedCourier) Send(call *MultiCall) {
	for _, s := range call.Message.Steps {
		if s.Kind == wire.SlotCompare && (!slices.Contains(c.locked, s.Slot) || c.roleOf(call.To, s.Slot) != "follower") {
			c.t.Errorf("slot %d is compared before its lock, or at its primary", s.Slot)
		}
	}
	if call.To == 1 {
		c.reply(call)
	}
}

func (*scriptedCourier) NewCall() *MultiCall { return new(MultiCall) }

func (*scriptedCourier) Recycle(calls []*MultiCall) {
	for _, call := range calls {
		call.Reset()
	}
}

func (c *scriptedCourier) Await(calls []*MultiCall) {
	for _, call := range calls {
		c.reply(call)
	}
}

func (c *scriptedCourier) reply(call *MultiCall) {
	if call.Results != nil {
		return
	}
	for _, s := range call.Message.Steps {
		kind := []string{"", "lock", "compare", "apply", "check", "propose", "vote", "overwrite", "clock", "confirm"}[s.Kind]
		name := fmt.Sprint(kind, " ", s.Slot, " at ", c.roleOf(call.To, s.Slot))
		r := wire.SlotResult{Done: name != c.declined, Busy: name == c.declined, Crowded: !c.carries, Carried: new(wire.Carried)}
		if s.Kind.Locks() && r.Done {
			c.locked, r.Lent = append(c.locked, s.Slot), wire.NewLent(len(s.Keys))
			r.Lent.Token = tokenOf(s.Slot)
			if c.carries { // otherwise the first slot is the home slot
				r.Lent.Lender.Node = call.To
			}
			for i, k := range s.Keys {
				r.Lent.Keys[i] = c.lend(string(k.Ref.Name))
			}
		}
		call.Results = append(call.Results, r)
	}
}

// slotsPerPartition is larger in the short form, because a ring of 16,384 partitions takes seconds to build. The slots 1 to 3 keep their replicas.
func slotsPerPartition() int { return testseed.Size(1, 16) }

func TestMultiSteps(t *testing.T) {
	const commits = "prepare 2 = enough, prepare 3 = enough\n commit 1\n"
	three, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}, {ID: 2, Weight: 1}, {ID: 3, Weight: 1}}, ring.Options{Replicas: 3, SlotsPerPartition: slotsPerPartition()})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		declined, script, dropped string
		sick                      object.NodeID
	}{
		"all steps are done":      {script: commits, dropped: "[2 3 1]"},
		"a key is locked":         {declined: "lock 2 at primary", script: "lock 2\n" + commits + "finish 2", dropped: "[3 1]"},
		"a follower differs":      {declined: "compare 3 at follower", script: "lock 3\n" + commits + "finish 3", dropped: "[2 1]"},
		"the home slot is locked": {declined: "lock 1 at primary", script: "lock 1\n" + commits + "forget 1", dropped: "[2 3]"},
		"an entry is missing":     {declined: "apply 2 at follower", script: commits + "finish 2\n forget 1", dropped: "[3]"},
		"the leader has changed":  {declined: "apply 3 at primary", script: commits + "finish 3\n forget 1", dropped: "[2]"},
		"Finish fails too":        {declined: "apply 3 at primary", script: commits + strings.Repeat("finish 3 = timeout\n", finishTries), dropped: "[2]"},
		"a node is sick":          {sick: 3, script: "lock 1, lock 2, lock 3\n" + commits + "finish 2, finish 3\n forget 1", dropped: "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			h := &scriptedCourier{scriptedHost: newScriptedHost(t, c.script), ring: three, sick: c.sick, declined: c.declined}
			tx := transactionOf(&testOp{keys: keysOf("w1 w2 w3")})
			tx.Detach = func(calls []*Call, then func(Host)) {
				if len(calls) > 0 {
					h.Run(calls)
				}
				then(h)
			}
			if err := tx.Run(h); err != nil || fmt.Sprint(h.dropped) != c.dropped {
				t.Errorf("the error is %v, and the slots %v are dropped", err, h.dropped)
			}
		})
	}
}

// Other transactions wait for the keys of a large transaction only while it reports progress.
func TestMultiStepsCountAsProgress(t *testing.T) {
	three, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}, {ID: 2, Weight: 1}, {ID: 3, Weight: 1}}, ring.Options{Replicas: 3, SlotsPerPartition: 16})
	if err != nil {
		t.Fatal(err)
	}
	op := new(testOp)
	for slot := range largeSteps {
		op.keys = append(op.keys, keysOf(fmt.Sprint("r", slot))...)
	}
	tx, progress := transactionOf(op), 0
	tx.Options.Progress = func(timing.Time) { progress++ }
	tx.SlotOf = func(ref object.KeyRef) object.Slot {
		slot, _ := strconv.Atoi(string(ref.Name[1:]))
		return object.Slot(slot)
	}
	err = tx.Run(&scriptedCourier{scriptedHost: newScriptedHost(t, ""), ring: three, carries: true})
	if want := 1 + largeSteps/window; err != nil || progress != want { // the last window of Lock, and each window of Check
		t.Errorf("the transaction has reported progress %d times, want %d, and ended with %v", progress, want, err)
	}
}

func TestCarriedVotes(t *testing.T) {
	others, err := ring.Build([]ring.Node{{ID: 2, Weight: 1}, {ID: 3, Weight: 1}, {ID: 4, Weight: 1}}, ring.Options{Replicas: 3, SlotsPerPartition: slotsPerPartition()})
	if err != nil {
		t.Fatal(err)
	}
	for declined, c := range map[string]struct{ script, dropped string }{
		"nothing":              {"", "[3 2 1]"},
		"propose 2 at primary": {"prepare 2 = enough", "[3 2 1]"},
		"vote 2 at follower":   {"prepare 2 = enough", "[3 2 1]"},
		"check 3 at primary":   {"check 3", "[3 2 1]"},
		"vote 3 at follower":   {"check 3", "[3 2 1]"},
		"vote 1 at follower":   {"commit 1", "[3 2 1]"},
		"apply 1 at follower":  {"finish 1\n forget 1", "[3 2]"},
		"apply 2 at primary":   {"finish 2\n forget 1", "[3]"},
	} {
		t.Run(declined, func(t *testing.T) {
			h := &scriptedCourier{scriptedHost: newScriptedHost(t, c.script), ring: others, declined: declined, carries: true}
			tx := transactionOf(&testOp{keys: keysOf("w1 w2 r3")})
			tx.Detach = func(_ []*Call, then func(Host)) { then(h) }
			if err := tx.Run(h); err != nil || fmt.Sprint(h.dropped) != c.dropped {
				t.Errorf("the error is %v, and the slots %v are dropped", err, h.dropped)
			}
		})
	}
}

// The node is no replica, so the primaries reply before their votes are durable.
func TestEarlyVotesNeedConfirming(t *testing.T) {
	others, err := ring.Build([]ring.Node{{ID: 2, Weight: 1}, {ID: 3, Weight: 1}, {ID: 4, Weight: 1}}, ring.Options{Replicas: 3, SlotsPerPartition: slotsPerPartition()})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ declined, script string }{
		"all are confirmed": {"", ""},
		"a prepared entry":  {"confirm 2 at primary", "prepare 2 = enough"},
		"the decision":      {"confirm 1 at primary", "commit 1"},
	} {
		t.Run(name, func(t *testing.T) {
			h := &scriptedCourier{scriptedHost: newScriptedHost(t, c.script), ring: others, declined: c.declined, carries: true}
			op := &testOp{keys: keysOf("w1 w2 r3")}
			tx := transactionOf(op)
			tx.Op, tx.Detach = compoundOp{op}, func(_ []*Call, then func(Host)) { then(h) }
			tx.Options.SyncTransactions = func() bool { return true }
			if err := tx.Run(h); err != nil {
				t.Error(err)
			}
		})
	}
}
