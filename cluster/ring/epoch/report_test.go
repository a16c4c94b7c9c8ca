package epoch

import (
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
)

// Node 9 shares data with voter 7 only, and voter 1 conducts.
func TestRepeatedReportsReachFewVoters(t *testing.T) {
	f := ring.Founding{Cluster: oldCluster, Replicas: 3}
	for id := range ring.NodeID(9) {
		f.Members = append(f.Members, member(id+1))
	}
	d, err := ring.Found(f)
	if err != nil {
		t.Fatal(err)
	}
	d.Voters = []ring.NodeID{1, 2, 3, 4, 5, 6, 7}
	for p := range d.Lists {
		d.Lists[p] = [][]uint16{{0, 1, 2}, {3, 4, 5}, {6, 7, 8}}[p%3]
	}
	m := &Machine{self: 9, doc: d, limits: Limits{ReportEvery: Second}}
	want := func(when string, reports, messages int) {
		t.Helper()
		for range reports {
			m.report(0)
		}
		if got := len(m.Ready().Messages); got != messages {
			t.Errorf("%s: %d reports took %d messages, want %d", when, reports, got, messages)
		}
	}
	want("at first", fullEvery, 7*fullEvery)
	want("at rest", fullEvery, 2*fullEvery+5)
	m.adopted++
	want("with news", fullEvery, 7*fullEvery)
	d.Stage = ring.Copying
	want("during a plan", fullEvery, 7*fullEvery)
}
