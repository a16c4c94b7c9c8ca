package health

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
)

func TestVitalsRoundTrip(t *testing.T) {
	want := sickness.Vitals{Full: true, Sync: 1, Log: 2, Lag: 3, Tier: sickness.TierDown}
	body := appendVitals(nil, want)
	if got, ok := parseVitals(body); !ok || got != want {
		t.Errorf("got %+v, %v", got, ok)
	}
}

func TestNodeComparesItselfWithItsDatacenter(t *testing.T) {
	members := []ring.Node{{ID: 1, Weight: 1, DC: "east"}, {ID: 2, Weight: 1, DC: "west"}, {ID: 3, Weight: 1, DC: "west"}}
	r, err := ring.Build(members, ring.Options{Replicas: 3, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	for self, want := range map[object.NodeID][]object.NodeID{1: {2, 3}, 2: {3}} {
		s := poller{view: view.New(view.Options{ID: self, Detect: coretest.AllAlive})}
		s.view.Switch(r)
		if got := s.reachable(); !slices.Equal(got, want) {
			t.Errorf("node %d asks %v, want %v", self, got, want)
		}
	}
}
