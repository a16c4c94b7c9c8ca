package span

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
)

func TestOnlyOverwrites(t *testing.T) {
	o := coretest.Complete(nil, local.Options{})
	o.KeepsSiblings = func(name []byte) bool { return name[0] == 's' }
	for name, c := range map[string]struct {
		reads object.ReadSet
		want  bool
	}{
		"MSET":                    {object.ReadSet{Keys: keysOf("w1 w2"), Blind: true}, true},
		"MSETNX":                  {object.ReadSet{Keys: keysOf("w1 w2")}, false},
		"a key that has siblings": {object.ReadSet{Keys: keysOf("w1 s2"), Blind: true}, false},
		"SET with CTX":            {object.ReadSet{Keys: keysOf("w1 w2"), Blind: true, Local: true}, false},
		"further keys":            {object.ReadSet{Keys: keysOf("w1 w2"), Blind: true, Open: true}, false},
		"elements":                {object.ReadSet{Keys: keysOf("w1 w2"), Blind: true, Elements: []object.ElementRef{{Count: true}}}, false},
	} {
		if got := onlyOverwrites(&c.reads, o); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// blindOp overwrites its keys.
type blindOp struct{ *testOp }

func (op blindOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: op.keys, Blind: true, Heads: true}
}

func (op blindOp) Eval(in *object.Input, _ *object.View, m *object.Mutation) {
	op.stamps = append(op.stamps, in.Stamp)
	for i := range op.keys {
		m.Set(i, []byte("new"), 0)
	}
}

// clockCourier is a scriptedCourier whose followers have a clock that is ahead. They may have acknowledged a write with such a stamp.
type clockCourier struct {
	*scriptedCourier
	ahead  object.HLC
	silent bool // the followers do not answer a SlotClock
	kinds  []wire.SlotStepKind
	heads  bool // a message has had Heads
}

func (c *clockCourier) Await(calls []*MultiCall) {
	for _, call := range calls {
		c.reply(call)
	}
}

func (c *clockCourier) reply(call *MultiCall) {
	for _, s := range call.Message.Steps {
		c.kinds = append(c.kinds, s.Kind)
	}
	c.heads = c.heads || call.Message.Heads
	if call.Message.Steps[0].Kind == wire.SlotClock {
		if c.silent {
			return
		}
		c.clock = max(c.clock, c.ahead)
	}
	c.scriptedCourier.reply(call)
}

// overwriteAtOnePrimary returns a transaction over two slots with the same primary. Its node is no replica.
func overwriteAtOnePrimary(t *testing.T, script string) (*Transaction, blindOp, *clockCourier) {
	t.Helper()
	others, err := ring.Build([]ring.Node{{ID: 2, Weight: 1}, {ID: 3, Weight: 1}, {ID: 4, Weight: 1}}, ring.Options{Replicas: 3, SlotsPerPartition: 256})
	if err != nil {
		t.Fatal(err)
	}
	h := &clockCourier{scriptedCourier: &scriptedCourier{scriptedHost: newScriptedHost(t, script), ring: others, carries: true}}
	h.ahead = h.clock + object.HLCOf(100)
	op := blindOp{&testOp{keys: keysOf("w1 w2")}}
	tx := transactionOf(op.testOp)
	tx.Op = op
	tx.Detach = func(calls []*Call, then func(Host)) {
		if len(calls) > 0 {
			h.Run(calls)
		}
		then(h)
	}
	return tx, op, h
}

func TestOverwriteIsStampedAboveAFollowersClock(t *testing.T) {
	tx, op, h := overwriteAtOnePrimary(t, "")
	if err := tx.Run(h); err != nil {
		t.Fatal(err)
	}
	if len(op.stamps) != 1 || op.stamps[0].HLC <= h.ahead {
		t.Errorf("the stamps are %v, and a follower's clock is at %v", op.stamps, h.ahead)
	}
	if slices.Contains(h.kinds, wire.SlotLock) || slices.Contains(h.kinds, wire.SlotCompare) {
		t.Errorf("the steps have the kinds %v", h.kinds)
	}
}

// The primary alone is no majority, so the slots need a full lock.
func TestOverwriteWithASilentFollower(t *testing.T) {
	tx, _, h := overwriteAtOnePrimary(t, "lock 1, lock 2\n prepare 2 = enough\n commit 1\n finish 2\n forget 1")
	h.silent, h.declined = true, "overwrite 2 at primary"
	if err := tx.Run(h); err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(h.stepsOf(wire.StepLock), func(s wire.Step) bool { return s.Overwrites }) {
		t.Error("a lock skips its gather, although no follower has shown its clock")
	}
}

func TestOverwriteOfALockedKeyNeedsNoGather(t *testing.T) {
	tx, _, h := overwriteAtOnePrimary(t, "lock 2\n prepare 2 = enough\n commit 1\n finish 2\n forget 1")
	h.declined = "overwrite 2 at primary"
	if err := tx.Run(h); err != nil {
		t.Fatal(err)
	}
	if !h.stepsOf(wire.StepLock)[0].Overwrites {
		t.Error("the lock gathers its key")
	}
}

// A third attempt needs the age of the first, which only a Call carries.
func TestOverwriteGetsASecondAttemptByMultiSteps(t *testing.T) {
	const lost = "prepare 2 = lost\n post release 1, release 2\n"
	tx, _, h := overwriteAtOnePrimary(t, strings.Repeat(lost, 2)+"lock 1, lock 2\n prepare 2 = enough\n commit 1\n finish 2\n forget 1")
	h.declined = "propose 2 at primary"
	if err := tx.Run(h); err != nil || tx.Attempts != 3 {
		t.Errorf("%d attempts have ended with %v", tx.Attempts, err)
	}
}
