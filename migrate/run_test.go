package migrate

import (
	"testing"
	"time"
)

func TestLagIsTheAgeOfTheOldestMissingChange(t *testing.T) {
	var m lagMeter
	start := time.Unix(1000, 0)
	for second, step := range []struct{ source, target, lag int64 }{
		{10, 10, 0}, {20, 10, 0}, {30, 10, 1}, {30, 15, 2}, {40, 20, 2}, {40, 39, 1}, {40, 40, 0},
	} {
		if got := m.lag(step.source, step.target, start.Add(time.Duration(second)*time.Second)); got != time.Duration(step.lag)*time.Second {
			t.Errorf("second %d: %v, want %d s", second, got, step.lag)
		}
	}
}
