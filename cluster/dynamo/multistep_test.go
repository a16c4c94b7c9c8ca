package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// steppedScene plays the coordinator of t1, which has the key k. The replicas are a, b and c, and a has a ballot.
type steppedScene struct {
	scene
	a, b, c *actor
	t1      *storySpan
}

func newSteppedScene(t *testing.T) steppedScene {
	s := newScene(t, 4, 3)
	s.do("d: t0 lock k", "d: t0 release", "d: SET k 0")
	t1 := s.spanNamed("t1", s.nodes[3])
	s.do("advance 5ms") // so the next transaction gets another ID
	return steppedScene{s, s.nodes[0], s.nodes[1], s.nodes[2], t1}
}

// ask does one step at a node. change may alter the message.
func (s steppedScene) ask(at *actor, step wire.SlotStep, change ...func(*wire.MultiStep)) (result wire.SlotResult) {
	if step.Slot = at.p.en.Place.FirstSlot; step.Kind != wire.SlotApply {
		step.Keys = []wire.AskedKey{{Ref: object.KeyRef{Name: []byte("k")}}}
	}
	m := &wire.MultiStep{Header: s.nodes[3].p.en.Out.Header(1, 400), Attempt: s.t1.id, Patience: 1000, Lasts: 30_000, Steps: []wire.SlotStep{step}}
	for _, fn := range change {
		fn(m)
	}
	s.step(at, "steps", func(p *Partition) { p.StepSlot(s.now, m, 0, &result) })
	s.deliverAll()
	return result
}

func (s steppedScene) lock() wire.SlotResult {
	r := s.ask(s.a, wire.SlotStep{Kind: wire.SlotLock})
	if r.Done {
		s.t1.token, s.t1.lender, s.t1.loans["k"] = r.Lent.Token, r.Lent.Lender, r.Lent.Keys[0]
	}
	return r
}

func (s steppedScene) prepare() {
	s.t.Helper()
	if !s.lock().Done {
		s.t.Fatal("the lock is declined")
	}
	s.must(s.nodes[3], "t1 prepare SET k 1", "done")
}

func (s steppedScene) apply(want bool, nodes ...*actor) {
	s.t.Helper()
	for _, at := range nodes {
		if done := s.ask(at, wire.SlotStep{Kind: wire.SlotApply}).Done; done != want {
			s.t.Fatalf("%s has applied the entry: %t", at.name, done)
		}
	}
}

func (s steppedScene) drop() {
	d := wire.SlotDrop{Attempt: s.t1.id, Slot: s.a.p.en.Place.FirstSlot}
	s.step(s.a, "drops", func(p *Partition) { p.DropSlot(s.now, d) })
	s.deliverAll()
}

func TestSlotLockIsDeclined(t *testing.T) {
	for name, lines := range map[string][]string{
		"another transaction has the key": {"d: t2 lock k"},
		"it has a hold already":           {"d: t1 lock j"},
		"a blind write is undecided":      {"hold ack", "a: SET k 2"},
		"another owner has written":       {"c suspects a", "c: INCR n"},
		"a backup pauses":                 {"pause a 4s"},
		"the primary has no ballot":       {"crash a", "restart a"},
		"the rows are unreadable":         {"bad a"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSteppedScene(t)
			if s.do(lines...); s.lock().Done {
				t.Error("the key is lent")
			}
		})
	}
}

func TestSlotLockKeepsOthersOut(t *testing.T) {
	s := newSteppedScene(t)
	if s.ask(s.a, wire.SlotStep{Kind: wire.SlotLock}, func(m *wire.MultiStep) { m.Epoch-- }).Done {
		t.Fatal("a lock of an earlier epoch is done")
	}
	s.lock()
	write := s.start(s.a, "INCR k")
	if write.done {
		t.Fatalf("the key was not locked: %s", write.result)
	}
	s.must(s.nodes[3], "t1 commit SET k 7", "done")
	if write.result != "8" {
		t.Errorf("the waiting write got %q", write.result)
	}
}

func TestSlotCompare(t *testing.T) {
	s := newSteppedScene(t)
	s.do("hold write a->c", "a: SET k 2")
	compare := wire.SlotStep{Kind: wire.SlotCompare, Digests: s.lock().Lent.Digests}
	if !s.ask(s.b, compare).Done || s.ask(s.c, compare).Done {
		t.Error("only b has the lent row")
	}
}

func TestSlotApplyAndDrop(t *testing.T) {
	s := newSteppedScene(t)
	s.prepare()
	s.drop()
	s.do("hold write", "expect k=0 at a b c")
	s.apply(true, s.b, s.a, s.c)
	s.do("expect k=1 at a b c")
	s.drop()
	if left := s.a.p.dispatch.txns.Proposals(); len(left) > 0 {
		t.Errorf("the leader keeps %d entries", len(left))
	}
	s.do("release", "advance 11s", "expect entries 0 at a b c")
	s.must(s.a, "INCR k", "2")
}

// The leader has applied an entry, and its followers have not. It must send the rows itself.
func TestUnsentRowsAreSent(t *testing.T) {
	for name, lines := range map[string][]string{
		"the coordinator is silent":    {"advance 300ms"},
		"the coordinator sends Finish": {"d: t1 finish"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSteppedScene(t)
			s.prepare()
			s.apply(true, s.a)
			s.do("expect k=1 at a", "expect k=0 at b c")
			s.do(lines...)
			s.do("expect k=1 at b c", "advance 11s", "expect entries 0 at a b c")
		})
	}
	t.Run("a write waits for the key", func(t *testing.T) {
		s := newSteppedScene(t)
		s.prepare()
		s.do("a: INCR k", "hold read")
		s.apply(true, s.a)
		s.do("expect k=1 at b c")
	})
}

func TestSlotApplyIsDeclined(t *testing.T) {
	s := newSteppedScene(t)
	s.do("hold accept a->c")
	s.prepare()
	s.apply(false, s.c)
	s.do("full b")
	s.apply(false, s.b)
	s.do("full a")
	s.apply(false, s.a)
	s.do("expect k=0 at a b c")
}
