package ring

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The assumptions of the model in docs/design/membership.md.
const (
	hoursPerYear     = 8760.0
	deathsPerYear    = 0.05 // of one node, with its data
	reactionHours    = 1.0  // until a dead node is removed
	crashesPerYear   = 4.0  // of one node, which returns
	crashHours       = 10.0 / 60
	hoursPerTerabyte = 1e12 / (64 << 20) / 3600 // at the default transfer.rate
	burstsPerYear    = 0.01                     // in which three random nodes die together
)

// exposure has the properties of a table with N = 3 that decide its risks.
type exposure struct {
	nodes, pairs, copysets float64
	rebuild                float64 // the most shares that one node receives after a removal
}

func exposureOf(t *testing.T, size, peers int) exposure {
	d, err := Found(Founding{Cluster: "01", Replicas: 3, Members: asMembers(nodes(1, size, 0)), Peers: peers})
	if err != nil {
		t.Fatal(err)
	}
	r, copysets := ringOf(t, d), map[[3]NodeID]bool{}
	for list := range slices.Chunk(r.lists, r.n) {
		copysets[[3]NodeID(slices.Sorted(slices.Values(list)))] = true
	}
	most := make([]int, 6)
	for i := range most {
		for _, n := range propose(t, d, PlanOptions{}, Change{Kind: Leave, ID: NodeID(i + 1)}).Nodes {
			most[i] = max(most[i], n.In)
		}
	}
	n := float64(size)
	return exposure{nodes: n, pairs: mean(peerCounts(r)) * n / 2, copysets: float64(len(copysets)), rebuild: mean(most) * n / float64(len(r.table))}
}

// risk is the result of the model. The rates are events in a year.
type risk struct{ rebuildHours, outages, losses, burstLosses float64 }

// risk counts an outage when a node fails while a peer is down, and a loss when a node dies while the rest of a copyset is dead.
func (e exposure) risk(terabytes float64) risk {
	hours := e.rebuild * terabytes * hoursPerTerabyte
	dead := deathsPerYear * (reactionHours + hours) / hoursPerYear
	down := dead + crashesPerYear*crashHours/hoursPerYear
	return risk{
		rebuildHours: hours,
		outages:      2 * e.pairs * (deathsPerYear + crashesPerYear) * down,
		losses:       3 * e.copysets * deathsPerYear * dead * dead,
		burstLosses:  burstsPerYear * e.copysets / (e.nodes * (e.nodes - 1) * (e.nodes - 2) / 6),
	}
}

// TestRisk prints the table of docs/design/membership.md, and checks that no other limit is safer than the default.
func TestRisk(t *testing.T) {
	if testing.Short() {
		t.Skip("computes the risks of up to 100 nodes")
	}
	var table strings.Builder
	for _, size := range []int{12, 30, 100} {
		usual := exposureOf(t, size, DefaultPeers)
		for _, peers := range []int{4, 8, 0} {
			e := exposureOf(t, size, peers)
			for _, terabytes := range []float64{1, 10} {
				if r, u := e.risk(terabytes), usual.risk(terabytes); r.outages < u.outages || r.losses+r.burstLosses < u.losses+u.burstLosses {
					t.Errorf("%d nodes of %v TB: %d peers give %+v, and the default %+v", size, terabytes, peers, r, u)
				}
			}
			small, large := e.risk(1), e.risk(10)
			fmt.Fprintf(&table, "| %d | %d | %.1f / %.1f | %.1f / %.1f | %.1f / %.1f | %.2g%% |\n", size, peers, small.rebuildHours, large.rebuildHours,
				100*small.outages, 100*large.outages, 1e9*small.losses, 1e9*large.losses, 100*small.burstLosses/burstsPerYear)
		}
	}
	t.Logf("\n| nodes | peers | rebuild, hours | outages in 100 years | losses in 10^9 years | bursts with a loss |\n%s", &table)
}
