package engine

import (
	"math"
	"testing"
)

func TestLullOutlastsItsCounter(t *testing.T) {
	var l lull
	l.ticks.Store(math.MaxInt32)
	l.tick(0, lullBytes)
	if l.ticks.Load() < quietTicks {
		t.Error("the lull has ended without a write")
	}
}
