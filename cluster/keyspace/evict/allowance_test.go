package evict

import (
	"testing"
	"time"
)

func TestAllowance(t *testing.T) {
	var a allowance
	now := time.Now()
	for _, step := range []struct {
		what                        string
		after                       time.Duration
		evicted, limit, bytes, want int64
	}{
		{"the data of a start is a backlog", 0, 0, 6400, 9000, 9100},
		{"it shrinks with the data", 0, 0, 6400, 6000, 6500},
		{"writers that outpace eviction make no backlog", 0, 0, 6400, 7000, 6500},
		{"they have been caught up with", maxBehind / 2, 0, 6400, 6400, 6500},
		{"a lower limit makes a backlog", time.Hour, 0, 3200, 6400, 6450},
		{"writers refill half of what is evicted", 0, 1000, 3200, 5950, 5950},
		{"the backlog is gone", 0, 5000, 3200, 3200, 3250},
		{"a huge value holds writers up", 0, 0, 3200, 9000, 3250},
		{"but not for long", maxBehind, 0, 3200, 8000, 8000},
	} {
		now = now.Add(step.after)
		a.evicted(step.evicted)
		if a.follow(step.limit, step.bytes, now); a.bytes() != step.want {
			t.Errorf("%s: writers wait above %d bytes, want %d", step.what, a.bytes(), step.want)
		}
	}
}
