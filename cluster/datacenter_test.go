package cluster

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
)

// Options.DC wins over the ring. Node 1 is the only replica in the east, and reaches no other node.
func TestLocalLevelsFollowTheOption(t *testing.T) { synctest.Test(t, testLocalLevelsFollowTheOption) }

func testLocalLevelsFollowTheOption(t *testing.T) {
	members := []ring.Node{{ID: 1, Weight: 1, DC: "east"}, {ID: 2, Weight: 1, DC: "west"}, {ID: 3, Weight: 1, DC: "west"}}
	r, err := ring.Build(members, ring.Options{PerDC: map[string]int{"east": 1, "west": 2}, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	for dc, serves := range map[string]bool{"": true, "east": true, "west": false} {
		c := newTown(t, 3, 3, func(o *Options) {
			o.Ring = r
			if o.ID == 1 {
				o.DC = dc
			}
		})
		c.must(0, "SET k v", quorum.All, "OK")
		c.must(0, "GET k", quorum.LocalQuorum, "v")
		c.Down[0].Store(true)
		for _, command := range []string{"GET k", "SET k w"} {
			var unavailable *UnavailableError
			_, err := c.run(0, command, quorum.LocalQuorum)
			if serves && err != nil || !serves && (!errors.As(err, &unavailable) || unavailable.DC != dc) {
				t.Errorf("%s with the datacenter %q: %v", command, dc, err)
			}
		}
	}
}
