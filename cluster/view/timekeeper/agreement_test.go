package timekeeper

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/datatype/object"
)

// A difference of 250.5 ms reads as 250 or as 251, depending on when the node looks.
func TestStepAtTheToleranceIsTaken(t *testing.T) {
	var elapsed, step time.Duration
	monotonic := func() time.Duration { return elapsed }
	clock := hlc.New(hlc.Options{
		Now:       func() time.Time { return time.UnixMilli(1_700_000_000_000).Add(elapsed + step) },
		Monotonic: monotonic, Steering: &hlc.Steering{Alone: func() bool { return false }},
	})
	a := NewAgreement(clock, monotonic)
	for _, step = range []time.Duration{0, 250500 * time.Microsecond} {
		if elapsed += pause; a.Due() {
			a.Decide(3, []Answer{{Vote: a.Vote(), Asked: elapsed, Received: elapsed}})
		}
	}
	before := clock.Physical()
	elapsed += 600 * time.Microsecond
	if after := clock.Physical(); after < before {
		t.Errorf("the present went back by %d ms", before.Millis()-after.Millis())
	}
	if elapsed += pause; a.Due() {
		t.Error("the node still polls")
	}
}

func TestSlowStartStillWaitsForPeers(t *testing.T) {
	var elapsed time.Duration
	stopped, monotonic := time.UnixMilli(1_700_000_000_000), func() time.Duration { return elapsed }
	clock := hlc.New(hlc.Options{
		Now: func() time.Time { return stopped.Add(8*time.Hour + elapsed) }, Ceiling: object.HLCOf(stopped.UnixMilli()),
		Monotonic: monotonic, Steering: &hlc.Steering{Alone: func() bool { return false }},
	})
	a := NewAgreement(clock, monotonic)
	a.Need()
	for _, guesses := range []bool{false, true} {
		if elapsed += StartPatience; a.Due() {
			a.Decide(3, nil)
		}
		if now := clock.Times(); a.Ready() != guesses || (now.Present == now.Wall) != guesses || now.Confirmed {
			t.Errorf("after %v, the node has %+v; ready: %t", elapsed, now, a.Ready())
		}
	}
}

// A node with a fast clock has guessed its peer's time. A lost answer must not take it back to its own clock, and use an era afterwards.
func TestLostAnswerChangesNoGuess(t *testing.T) {
	const right = 1_700_000_000_000
	var elapsed time.Duration
	ahead, monotonic := time.Hour, func() time.Duration { return elapsed }
	clock := hlc.New(hlc.Options{
		Now:       func() time.Time { return time.UnixMilli(right).Add(elapsed + ahead) },
		Monotonic: monotonic, Steering: &hlc.Steering{Alone: func() bool { return false }},
	})
	a := NewAgreement(clock, monotonic)
	a.Need()
	poll := func(answered bool) time.Duration {
		elapsed += StartPatience
		var answers []Answer
		if answered {
			answers = append(answers, Answer{Vote: Vote{Wall: right + elapsed.Milliseconds()}, Asked: elapsed, Received: elapsed})
		}
		if a.Due() {
			a.Decide(3, answers)
		}
		return time.Duration(clock.Times().Present-right)*time.Millisecond - elapsed
	}
	poll(true)
	for _, answered := range []bool{true, false, true} {
		if lead := poll(answered); lead != 0 {
			t.Fatalf("answered: %t; the node is %v ahead", answered, lead)
		}
	}
	ahead = time.Minute
	if lead := poll(false); lead != ahead {
		t.Errorf("after a step of its own clock, the node is %v ahead", lead)
	}
}

// A peer's machine has stood still for an hour, and the third member is down. The node cannot tell that from a jump of its own clocks.
func TestTieWaitsForAThirdMember(t *testing.T) {
	const right, hour = 1_700_000_000_000, 3_600_000
	var elapsed time.Duration
	monotonic := func() time.Duration { return elapsed }
	clock := hlc.New(hlc.Options{
		Now:       func() time.Time { return time.UnixMilli(right).Add(elapsed) },
		Monotonic: monotonic, Steering: &hlc.Steering{Alone: func() bool { return false }},
	})
	a := NewAgreement(clock, monotonic)
	for i, poll := range []struct {
		behind    []int64 // of each peer that answers
		confirmed bool
	}{{[]int64{0}, true}, {[]int64{hour}, false}, {[]int64{hour}, false}, {nil, false}, {[]int64{hour, 0}, true}, {nil, true}} {
		elapsed += pause
		now := right + elapsed.Milliseconds()
		var answers []Answer
		for _, by := range poll.behind {
			answers = append(answers, Answer{Vote: Vote{Wall: now - by, Present: now - by, Confirmed: true}, Asked: elapsed, Received: elapsed})
		}
		a.Decide(3, answers)
		if got := clock.Times(); got.Read != now || got.EraID != 0 || got.Confirmed != poll.confirmed {
			t.Fatalf("after poll %d, the node has %+v at %d", i, got, now)
		}
	}
}
