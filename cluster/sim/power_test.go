package sim

import "testing"

// TestPowerCuts runs power seeds, since TestSeeds has none.
func TestPowerCuts(t *testing.T) {
	var all Totals
	for seed := uint64(1); seed <= 12; seed++ {
		r := mustHold(t, seed, Config{Power: true})
		all.Add(&r.Totals)
	}
	if all.audits == 0 || all.BatchesLost == 0 {
		t.Errorf("%d audits, and %d batches were lost", all.audits, all.BatchesLost)
	}
}
