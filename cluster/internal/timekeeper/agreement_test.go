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
