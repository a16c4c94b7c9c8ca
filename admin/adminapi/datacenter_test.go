package adminapi

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

func TestVerdictOnDatacenters(t *testing.T) {
	for _, c := range []struct {
		down, waiting string // ids; a datacenter
		local         bool
		verdict       Verdict
		reason, next  string
	}{
		{verdict: Healthy, reason: "us has only 2 copies"},
		{down: "1", local: true, verdict: Degraded, next: "Start 1"},
		{down: "4", verdict: Degraded, reason: "us has lost its local quorum for 4 of 4", next: "Start 4"},
		{down: "4", local: true, verdict: NoQuorum, reason: "us has lost its local quorum"},
		{down: "45", verdict: Degraded, next: "--remove 4,5 --replicas eu=3 --accept-data-loss"},
		{down: "123", local: true, verdict: NoQuorum, reason: "eu has lost", next: "ring recover"},
		{waiting: "asia", verdict: Healthy, reason: "never joins automatically", next: "--replicas asia=1,eu=3,us=2"},
		{waiting: "us", verdict: Healthy, reason: "about to join"},
	} {
		p := Ring{Stage: "stable", Cleared: true, Auto: true, Replicas: 5, Partitions: 4, PerDC: map[string]int{"eu": 3, "us": 2}, NeedsLocalQuorum: c.local}
		var nodes []ring.Node
		alive := map[object.NodeID]bool{}
		for i, dc := range strings.Fields("eu eu eu us us") {
			id := strconv.Itoa(i + 1)
			up := !strings.Contains(c.down, id)
			alive[object.NodeID(i+1)] = up
			nodes = append(nodes, ring.Node{ID: ring.NodeID(i + 1), Weight: 1, DC: dc})
			p.Members, p.Voters = append(p.Members, Member{ID: id, DC: dc, Alive: up}), append(p.Voters, id)
		}
		if c.waiting != "" {
			p.Waiting = []Member{{ID: "6", DC: c.waiting}}
		}
		r, err := ring.Build(nodes, ring.Options{PerDC: p.PerDC, SlotsPerPartition: 4096})
		if err != nil {
			t.Fatal(err)
		}
		p.CountDatacenters(r, alive, nil)
		h := Judge(&p)
		if h.Verdict != c.verdict || !strings.Contains(strings.Join(h.Reasons, " "), c.reason) || !strings.Contains(h.Next, c.next) || h.Changing != (c.waiting == "us") {
			t.Errorf("%+v: got %+v", c, h)
		}
	}
}
