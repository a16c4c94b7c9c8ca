package reach

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
)

func TestCheck(t *testing.T) {
	times := strings.Repeat
	three := map[string]int{"e": 3, "u": 3}
	// Each letter is a node of the datacenter with that name. A capital is down. The first node is checked.
	for _, c := range []struct {
		name, nodes string
		perDC       map[string]int
		level       quorum.Level
		passes      bool
	}{
		{"standalone", "e", nil, quorum.Quorum, true},
		{"one of two is down", "eE", nil, quorum.Quorum, false},
		{"one of three is down", "eeE", nil, quorum.Quorum, true},
		{"ALL does not take the survivors out", "eeE", nil, quorum.All, true},
		{"nor does THREE", "eeE", nil, quorum.Three, true},
		{"cut off", "eEE", nil, quorum.Quorum, false},
		{"cut off at LINEAR", "eEE", nil, quorum.Linear, false},
		{"cut off with all keys", "eEE", nil, quorum.One, true},
		{"cut off with all keys at ANY", "eEE", nil, quorum.Any, true},
		{"cut off with some keys", "eEEEE", nil, quorum.One, false},
		{"two of four are down", "eeEE", nil, quorum.Quorum, true},
		{"the larger side", "eeeEE", nil, quorum.Quorum, true},
		{"the smaller side", "eeEEE", nil, quorum.Quorum, false},
		{"some partitions lack a quorum for everyone", times("e", 200) + times("E", 100), nil, quorum.Quorum, true},
		{"a rack is cut off", times("e", 30) + times("E", 270), nil, quorum.Quorum, false},
		{"the other datacenter is lost", "eeEUUU", three, quorum.LocalQuorum, true},
		{"the other datacenter is needed", "eeeUUU", three, quorum.Quorum, false},
		{"the other datacenter does not help", "eEEuuu", three, quorum.LocalQuorum, false},
		{"the last local node", "eEEUUU", three, quorum.LocalOne, true},
		{"the larger side of a datacenter", "eeeEEUUU", three, quorum.LocalQuorum, true},
		{"a minority with nearly all keys", times("e", 15) + times("E", 5) + times("U", 20), three, quorum.One, true},
		{"a datacenter without replicas", "aeeEuuu", three, quorum.LocalQuorum, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var nodes []ring.Node
			for i, dc := range strings.ToLower(c.nodes) {
				nodes = append(nodes, ring.Node{ID: ring.NodeID(i + 1), Weight: 1, DC: string(dc)})
			}
			r, err := ring.Build(nodes, ring.Options{Replicas: 3 * max(1, len(c.perDC)), PerDC: c.perDC})
			if err != nil {
				t.Fatal(err)
			}
			err = Check(r, 1, func(id ring.NodeID) bool { return c.nodes[id-1] < 'a' }, c.level)
			if (err == nil) != c.passes {
				t.Errorf("got %v, want passing: %v", err, c.passes)
			}
		})
	}
}
