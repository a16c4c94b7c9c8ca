package timekeeper

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/engine/object"
)

func TestOnePeerConfirmsNoStep(t *testing.T) {
	wall, monotonic := time.UnixMilli(1_700_000_000_000), func() time.Duration { return 0 }
	clock := hlc.New(hlc.Options{
		Now: func() time.Time { return wall }, Monotonic: monotonic, Steering: &hlc.Steering{Alone: func() bool { return false }},
	})
	a := NewAgreement(clock, monotonic, false)
	a.Decide(5, []Answer{{Vote: a.Vote()}, {Vote: a.Vote()}})
	if !a.Vote().Confirmed {
		t.Fatal("a majority has not confirmed the time")
	}
	wall = wall.Add(time.Hour)
	if err := clock.Observe(object.HLCOf(wall.UnixMilli())); err != nil {
		t.Fatal(err)
	}
	if a.Vote().Confirmed {
		t.Error("two fast clocks of five have confirmed each other")
	}
}

// A difference of 250.5 ms reads as 250 or as 251, depending on when the node looks.
func TestStepAtTheToleranceIsTaken(t *testing.T) {
	var elapsed, step time.Duration
	monotonic := func() time.Duration { return elapsed }
	clock := hlc.New(hlc.Options{
		Now:       func() time.Time { return time.UnixMilli(1_700_000_000_000).Add(elapsed + step) },
		Monotonic: monotonic, Steering: &hlc.Steering{Alone: func() bool { return false }},
	})
	a := NewAgreement(clock, monotonic, false)
	for _, step = range []time.Duration{0, 250500 * time.Microsecond} {
		if elapsed += maxPause; a.Due() {
			a.Decide(3, []Answer{{Vote: a.Vote(), Asked: elapsed, Received: elapsed}})
		}
	}
	before := clock.Physical()
	elapsed += 600 * time.Microsecond
	if after := clock.Physical(); after < before {
		t.Errorf("the present went back by %d ms", before.Millis()-after.Millis())
	}
	if elapsed += maxPause; a.Due() {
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
	a := NewAgreement(clock, monotonic, false)
	for _, guesses := range []bool{false, true} {
		if elapsed += StartPatience; a.Due() {
			a.Decide(3, nil)
		}
		if a.Guessed() != guesses {
			t.Errorf("after %v, the node has taken its wall clock: %t", elapsed, a.Guessed())
		}
	}
}
