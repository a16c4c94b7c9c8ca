package admin

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
)

func TestPlanShowsPeersAndSpace(t *testing.T) {
	n := adminapi.PlanNode{Name: "db1", Before: 100, After: 101, In: 60, Share: 0.1, PeersBefore: 8, Peers: 4, ShortBytes: 2 << 30}
	text := planText(adminapi.Change{Peers: &n.Peers}, &adminapi.ChangeReply{Figures: &adminapi.Plan{Nodes: []adminapi.PlanNode{n}}})
	for _, want := range []string{"SHARE PEERS PEERS AFTER", "100 101 60 10.0% 8 4", "peers: 4.", "db1 lacks about 2.0 GiB", "up to 60%"} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}

func TestPeersSettingFitsTheRing(t *testing.T) {
	for n := range ring.MaxPeers + 2 {
		if _, err := conf.ParsePeers(strconv.Itoa(n)); (err == nil) != (ring.MinPeers <= n && n <= ring.MaxPeers) {
			t.Errorf("%d peers: %v", n, err)
		}
	}
	if got := conf.Default().PlacementPeers; got != ring.DefaultPeers {
		t.Errorf("the default is %d, want %d", got, ring.DefaultPeers)
	}
}

func TestPlacementText(t *testing.T) {
	for reason := ring.FewNodes; reason.String() != "unknown"; reason++ {
		text := placementText(ring.Relaxation{Reason: reason, Got: 2, Wanted: 3}.String())
		if strings.Contains(text, reason.String()) || !strings.Contains(text, " 2") || !strings.Contains(text, " 3 ") {
			t.Errorf("%v: %s", reason, text)
		}
	}
	text := placementText(ring.Relaxation{Reason: ring.FewNodes, DC: "eu", Got: 1, Wanted: 3}.String())
	if text != "too few nodes in dc \"eu\" for 3 copies of each key: add nodes (now 1)\n" {
		t.Error(text)
	}
}

func TestPlanWarnsOfTheFirstPeer(t *testing.T) {
	var stays adminapi.PlanNode
	joins, goes := adminapi.PlanNode{Joins: true}, adminapi.PlanNode{Goes: true}
	for _, c := range []struct {
		nodes []adminapi.PlanNode
		warns bool
	}{
		{[]adminapi.PlanNode{stays, joins}, true},
		{[]adminapi.PlanNode{stays, stays, joins}, false},
		{[]adminapi.PlanNode{goes, joins}, false},
	} {
		text := planText(adminapi.Change{}, &adminapi.ChangeReply{Figures: &adminapi.Plan{Nodes: c.nodes}})
		if strings.Contains(text, adminapi.PortAdvice) != c.warns {
			t.Errorf("%+v:\n%s", c.nodes, text)
		}
	}
}
