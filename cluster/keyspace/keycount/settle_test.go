package keycount

import "testing"

func TestAllowanceNeedsANewQueueToGrow(t *testing.T) {
	const first, most = allowanceGrowth * promptLimit, 1_000_000
	allowed := int64(0)
	for _, step := range []struct {
		name   string
		rows   int64
		queues bool
		want   int64
	}{
		{"a fast disk", promptLimit, false, 0},
		{"a queue", promptLimit, true, first},
		{"no command reads", first - 1, false, first},
		{"the allowance is used up", first, false, 0},
		{"the disk keeps up", first - 100, false, 0},
		{"the queue returns", first - 100, true, most},
		{"the backlog shrinks", promptLimit, false, most},
		{"the backlog is gone", 100, false, 0},
	} {
		if allowed = nextAllowance(allowed, step.rows, most, step.queues); allowed != step.want {
			t.Fatalf("%s: %d rows are allowed, want %d", step.name, allowed, step.want)
		}
	}
}
