package lua

import (
	"math"
	"testing"
)

func TestCensusPastTheWrapOfItsNumber(t *testing.T) {
	old := NewState()
	old.censuses = math.MaxUint32
	if got, want := old.takeCensus(), NewState().takeCensus(); got != want {
		t.Errorf("%d bytes, want %d", got, want)
	}
}
