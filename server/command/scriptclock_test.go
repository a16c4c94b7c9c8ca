package command

import (
	"slices"
	"testing"
	"time"
)

func TestScriptClockRepeatsItself(t *testing.T) {
	var c ScriptClock
	evaluate := func(uptime, step time.Duration, calls int) (readings []time.Duration) {
		c.rewind()
		for i := range calls {
			ran := time.Duration(i) * step
			readings = append(readings, c.Read(uptime+ran, ran))
		}
		return readings
	}
	const calls, step = 100_000, 400 * time.Nanosecond
	first := evaluate(time.Hour, step, calls)
	if first[0] != time.Hour || first[5] != time.Hour+2*time.Microsecond || first[calls-1] != time.Hour+39*time.Millisecond || !slices.IsSorted(first) {
		t.Errorf("readings %v ... %v", first[:6], first[calls-1])
	}
	if len(c.changes) > fineChanges+40 {
		t.Errorf("%d changes are kept", len(c.changes))
	}
	if short := evaluate(2*time.Hour, 0, 10); !slices.Equal(short, first[:10]) {
		t.Errorf("a shorter evaluation: %v", short)
	}
	long := evaluate(3*time.Hour, time.Second, calls+1)
	if !slices.Equal(long[:calls], first) || long[calls] != first[calls-1]+time.Second {
		t.Errorf("a longer evaluation ends with %v", long[calls-1:])
	}
}
