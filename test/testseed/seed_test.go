package testseed

import (
	"slices"
	"testing"
)

func TestRange(t *testing.T) {
	for seed, want := range map[string][]uint64{"": {0, 1, 2}, "70": {70, 71, 72}} {
		t.Setenv("SEED", seed)
		if got := slices.Collect(Range(3)); !slices.Equal(got, want) {
			t.Errorf("SEED=%s: %v, want %v", seed, got, want)
		}
	}
}
