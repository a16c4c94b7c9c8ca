package view

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
)

func TestStandstill(t *testing.T) {
	second := 1000 * timing.Millisecond
	for _, c := range []struct {
		name      string
		last, now timing.Time
		over      bool
	}{
		{"the ticker does not run", 0, 100 * second, false},
		{"it has just run", 5 * second, 5*second + 4*timing.Millisecond, false},
		{"the machine is busy", 5 * second, 5*second + 400*timing.Millisecond, false},
		{"the process was stopped", 5 * second, 6 * second, true},
	} {
		var s Standstill
		s.ticked.Store(int64(c.last))
		if got := s.over(c.now); got != c.over {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestStoodStillLastsForTheBacklog(t *testing.T) {
	var s Standstill
	const now = timing.Time(time.Hour)
	ago := func(d time.Duration) int64 { return int64(now) - int64(d) }
	if s.Recent(now) {
		t.Error("a node that has never ticked has stood still")
	}
	s.ticked.Store(ago(time.Minute))
	if !s.Recent(now) {
		t.Error("a standstill that the ticker has not noticed yet does not count")
	}
	s.Check(now)
	s.ticked.Store(ago(-time.Hour))
	if !s.Recent(now) {
		t.Error("a standstill that has just ended does not count")
	}
	s.ended.Store(ago(time.Minute))
	if s.Recent(now) {
		t.Error("a standstill counts for ever")
	}
}
