package sim

import "testing"

func TestFullDisksAndDamagedRegisters(t *testing.T) {
	var all Totals
	for seed := uint64(1); seed <= 6; seed++ {
		r := mustHold(t, seed, Config{Disks: true, Recovery: seed%3 == 0})
		all.Add(&r.Totals)
	}
	if all.refetched == 0 || all.reserved == 0 {
		t.Errorf("%d registers were fetched, and %d batches used the reserve", all.refetched, all.reserved)
	}
}

func TestOutagesOfATier(t *testing.T) {
	var all Totals
	for seed := uint64(1); seed <= 3; seed++ {
		r := mustHold(t, seed, Config{Profile: ProfileChaos, Tier: true, Ops: 200, Spans: seed%3 == 0})
		all.Add(&r.Totals)
	}
	if all.unreachable == 0 {
		t.Error("no read has failed")
	}
}
