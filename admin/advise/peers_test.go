package advise

import (
	"maps"
	"math"
	"testing"
)

func TestLossFallsOnPeers(t *testing.T) {
	for _, c := range []struct {
		nodes, peers int
		growth       float64
	}{{21, 0, 21.0 / 20}, {21, 4, 4.0 / 3}, {21, 8, 7.0 / 6}, {5, 4, 5.0 / 4}} {
		a := Give(usualFacts(c.nodes, 3, func(f *Facts) { f.Peers = c.peers }), DefaultLimits())
		cpu := 1 - (idleCores+(0.4-idleCores)*c.growth)/4
		if want := 1 - 0.1*c.growth; math.Abs(*a.CPUHeadroom-cpu) > 1e-6 || math.Abs(*a.DiskHeadroom-want) > 1e-6 {
			t.Errorf("%+v: the headroom is %.3f of CPU and %.3f of disk, want %.3f and %.3f", c, *a.CPUHeadroom, *a.DiskHeadroom, cpu, want)
		}
	}
}

func TestShortages(t *testing.T) {
	f := usualFacts(8, 3, func(f *Facts) { each(f, func(_ int, m *Member) { stores(m, 70) }) })
	f.Members[2].Silent = "timed out"
	got := Shortages(f, map[string]float64{f.Members[0].ID: 0.5 / 8, f.Members[1].ID: 0.25 / 8, f.Members[2].ID: 1.0 / 8})
	if want := map[string]int64{f.Members[0].ID: 5 * gib}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
