package backoff

import (
	"math"
	"testing"
)

func TestPausesDoubleUpToTheLongest(t *testing.T) {
	for d, pauses := range map[Doubling[int64]][]int64{
		{First: 3, Longest: 25}:                  {3, 6, 12, 24, 25, 25},
		{First: 9, Longest: 5}:                   {5, 5},
		{First: 1 << 61, Longest: math.MaxInt64}: {1 << 61, 1 << 62, math.MaxInt64, math.MaxInt64},
	} {
		var pause int64
		for n, want := range pauses {
			pause = d.Next(pause)
			if pause != want || d.Doubled(n) != want {
				t.Errorf("%+v, pause %d: Next gives %d and Doubled %d; want %d", d, n, pause, d.Doubled(n), want)
			}
		}
	}
}
