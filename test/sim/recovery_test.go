package sim

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/operation/recovery"
)

// TestRecovery runs recovery seeds without other faults. They must reach every decision of the recovery and every outcome at a home.
func TestRecovery(t *testing.T) {
	if testing.Short() {
		t.Skip("runs up to 100 seeds")
	}
	var all Totals
	// Only about one seed in 15 has a silent replica, so further seeds run until every decision was reached.
	for seed := uint64(1); seed <= 20 || seed <= 100 && slices.Contains(all.recoveries[:], 0); seed++ {
		r := mustHold(t, seed, Config{Recovery: true, Without: (1<<faultEnd - 1) &^ (1 << faultDuel)})
		all.Add(&r.Totals)
	}
	for d, count := range all.recoveries {
		if count == 0 {
			t.Errorf("no recovery has decided %q", recovery.Decision(d))
		}
	}
	for e, count := range all.homes {
		if count == 0 {
			t.Errorf("the homes have counted no %q", homeEvent(e))
		}
	}
	if all.contended == 0 {
		t.Error("I62 has checked no write")
	}
	if all.once == 0 {
		t.Error("I42 has checked no write that was evaluated twice")
	}
}
