package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
)

// propose has a vote for an entry that sets k to 1. It returns the step for the follower b, whose Carried is nil if a has declined.
func (s steppedScene) propose(kind wire.StepKind) wire.SlotStep {
	step := wire.Step{Kind: kind}
	if err := s.t1.evaluate(s.nodes[3], &step, "SET k 1"); err != nil {
		s.t.Fatal(err)
	}
	r := s.ask(s.a, wire.SlotStep{Kind: wire.SlotPropose, Peer: s.b.id, Token: s.t1.token, Entry: step.Entry, Notes: step.Notes})
	if !r.Done {
		r.Carried = nil
	}
	return wire.SlotStep{Kind: wire.SlotVote, Peer: s.a.id, Entry: step.Entry, Carried: r.Carried}
}

// carry gets an entry the votes of a and b. It returns the step that applies the entry at c.
func (s steppedScene) carry(kind wire.StepKind) wire.SlotStep {
	s.t.Helper()
	s.lock()
	vote := s.propose(kind)
	if vote.Carried == nil || !s.ask(s.b, vote).Done {
		s.t.Fatal("a vote is declined")
	}
	return wire.SlotStep{Kind: wire.SlotApply, Peer: s.a.id, Entry: vote.Entry}
}

func TestCarriedEntryNeedsNoRound(t *testing.T) {
	for _, kind := range []wire.StepKind{wire.StepPrepare, wire.StepCommit} {
		s := newSteppedScene(t)
		s.do("hold write")
		apply := s.carry(kind)
		s.do("expect entries 1 at a b", "expect entries 0 at c", "expect k=0 at a b c")
		s.apply(true, s.a, s.b)
		s.ask(s.c, apply)
		s.do("expect k=1 at a b c", "release", "a: INCR n LINEAR")
		if open, _ := s.c.p.OpenEntries(0); len(open) > 0 {
			t.Error("a later version locks keys whose rows c has stored")
		}
		s.drop()
		s.do("advance 11s", "expect entries 0 at a b c")
	}
}

func TestCarriedEntryContinuesWithCalls(t *testing.T) {
	for name, c := range map[string]struct {
		kind  wire.StepKind
		lines []string
	}{
		"Finish":                    {wire.StepPrepare, []string{"d: t1 finish"}},
		"the leader restarts":       {wire.StepPrepare, []string{"crash a", "restart a", "d: t1 finish"}},
		"a slot asks":               {wire.StepCommit, []string{"d: t1 outcome"}},
		"the coordinator is silent": {wire.StepCommit, []string{"advance 300ms"}},
		"another round":             {wire.StepCommit, []string{"a: INCR n LINEAR"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSteppedScene(t)
			s.carry(c.kind)
			s.do(c.lines...)
			s.do("expect k=1 at a b c")
		})
	}
}

func TestSlotProposeIsDeclined(t *testing.T) {
	for name, lines := range map[string][]string{
		"the keys were free in between": {"d: t1 release", "d: t1 relock k"},
		"another owner has written":     {"sick a", "c: SET k 5"},
		"a backup pauses":               {"pause a 4s"},
		"the store refuses":             {"full a"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSteppedScene(t)
			s.lock()
			if s.do(lines...); s.propose(wire.StepPrepare).Carried != nil {
				t.Error("the entry is proposed")
			}
		})
	}
}

func TestSlotVoteNeedsTheBallot(t *testing.T) {
	s := newSteppedScene(t)
	s.lock()
	confirm := wire.SlotStep{Kind: wire.SlotVote, Carried: s.ask(s.a, wire.SlotStep{Kind: wire.SlotCheck, Token: s.t1.token}).Carried}
	if !s.ask(s.c, confirm).Done {
		t.Fatal("the ballot is not confirmed")
	}
	s.do("cut a-b", "b suspects a", "unasked", "b: INCR k LINEAR")
	if s.ask(s.c, confirm).Done || s.ask(s.c, s.propose(wire.StepPrepare)).Done {
		t.Error("c votes below its promise")
	}
}

// Otherwise b and c would acknowledge a plain write of the key, and b would vote for the entry afterwards.
func TestPermissionWaitsForCarriedEntry(t *testing.T) {
	s := newSteppedScene(t)
	s.lock()
	s.propose(wire.StepPrepare)
	s.do("hold accept", "sick a")
	s.plain = true
	if write := s.start(s.c, "APPEND k 5"); write.done {
		t.Errorf("the write has passed the entry: %s", write.result)
	}
	s.do("release", "expect entries 1 at a b c")
}

func TestCarriedRowsFromBeforeAPurgeAreDeclined(t *testing.T) {
	s := newSteppedScene(t)
	s.lock()
	vote := s.propose(wire.StepPrepare)
	s.b.p.en.Mark.Floor = vote.Carried.HLC
	s.do("advance 5ms")
	if s.ask(s.b, vote).Done || s.ask(s.b, wire.SlotStep{Kind: wire.SlotApply, Entry: vote.Entry}).Done {
		t.Error("the rows could revive a key")
	}
}

func TestSlotDropFreesKeys(t *testing.T) {
	s := newSteppedScene(t)
	s.lock()
	write := s.start(s.a, "INCR k")
	if s.drop(); write.result != "1" {
		t.Errorf("the waiting write got %q", write.result)
	}
}

// A leader's vote may be lost with its ballot, although the next ballot has adopted the entry from the follower.
func TestConfirmNeedsTheBallotOfTheVote(t *testing.T) {
	s := newSteppedScene(t)
	confirms := func() bool { return s.ask(s.a, wire.SlotStep{Kind: wire.SlotConfirm}).Done }
	if confirms() {
		t.Error("a vote is confirmed before it was cast")
	}
	s.carry(wire.StepPrepare)
	if !confirms() {
		t.Error("a vote is not confirmed")
	}
	s.do("b: INCR n LINEAR", "restart a", "a: INCR n LINEAR")
	if confirms() {
		t.Error("a vote is confirmed after a restart")
	}
}
