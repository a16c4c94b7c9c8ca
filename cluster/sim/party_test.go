package sim

import "testing"

// TestNearestFallbacks runs seeds whose rounds leave members out, since TestSeeds has none.
func TestNearestFallbacks(t *testing.T) {
	for _, seed := range []uint64{302, 322} {
		if !drawPlanOf(seed, Config{}).parties.nearest {
			t.Fatalf("seed %d uses all fallbacks", seed)
		}
		mustHold(t, seed, Config{})
	}
}
