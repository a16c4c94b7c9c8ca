package order

import "testing"

func TestBackoff(t *testing.T) {
	var b Backoff
	for _, phase := range []struct{ abortEvery, leastTries, mostTries int }{{10, 10000, 10000}, {1, 10, 20}, {10, 10000 - pauseStages, 10000}} {
		tries := 0
		for range 10000 {
			if !b.Try() {
				continue
			}
			if tries++; tries%phase.abortEvery == 0 {
				b.Record(Aborted)
			} else {
				b.Record(Answered)
			}
		}
		if tries < phase.leastTries || tries > phase.mostTries {
			t.Errorf("%d tries in the phase %+v", tries, phase)
		}
	}
}
