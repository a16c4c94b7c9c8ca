package cluster

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
)

func TestStandstill(t *testing.T) {
	second := 1000 * dynamo.Millisecond
	for _, c := range []struct {
		name      string
		last, now dynamo.Time
		over      bool
	}{
		{"the ticker does not run", 0, 100 * second, false},
		{"it has just run", 5 * second, 5*second + 4*dynamo.Millisecond, false},
		{"the machine is busy", 5 * second, 5*second + 400*dynamo.Millisecond, false},
		{"the process was stopped", 5 * second, 6 * second, true},
	} {
		var s standstill
		s.ticked.Store(int64(c.last))
		if got := s.over(c.now); got != c.over {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestStoodStillLastsForTheBacklog(t *testing.T) {
	n := &Node{started: time.Now().Add(-time.Hour)}
	ago := func(d time.Duration) int64 { return int64(n.Time()) - int64(d) }
	if n.StoodStill() {
		t.Error("a node that has never ticked has stood still")
	}
	n.standstill.ticked.Store(ago(time.Minute))
	if !n.StoodStill() {
		t.Error("a standstill that the ticker has not noticed yet does not count")
	}
	n.wake(n.Time())
	n.standstill.ticked.Store(ago(-time.Hour))
	if !n.StoodStill() {
		t.Error("a standstill that has just ended does not count")
	}
	if n.standstill.ended.Store(ago(time.Minute)); n.StoodStill() {
		t.Error("a standstill counts for ever")
	}
}
