package member

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
)

func TestMemberOnAWildcardAnnouncesAnAddressThatItHas(t *testing.T) {
	at := Here{Clients: "10.0.0.9:6379", Local: []netip.Addr{netip.MustParseAddr("10.0.0.9"), netip.MustParseAddr("10.1.0.1")}}
	for stored, want := range map[string]string{
		"10.1.0.1:17379":  "10.1.0.1:17379", // a second network
		"127.0.0.2:17379": "127.0.0.2:17379",
		"node-a:17379":    "node-a:17379",
		"10.0.0.1:17379":  "10.0.0.9:17379",
	} {
		c := State{Settings: Settings{Gossip: "0.0.0.0:17379"}, doc: &founding.Document{Document: &ring.Document{}}}
		c.doc.Members = []ring.Member{{Node: ring.Node{ID: 1}, Gossip: stored}}
		if got, err := c.advertised(t.Context(), 1, at); got != want || err != nil {
			t.Errorf("with %s in the ring it announces %s (%v), want %s", stored, got, err, want)
		}
	}
}

func TestSettingsAreSeedsInALargeCluster(t *testing.T) {
	c := State{given: []string{"10.9.0.1:6379"}, doc: &founding.Document{Document: &ring.Document{}}}
	for id := range ring.NodeID(2 * maxSeeds) {
		c.doc.Members = append(c.doc.Members, ring.Member{Node: ring.Node{ID: id}, Gossip: fmt.Sprintf("10.0.0.%d:17379", id)})
	}
	if seeds := c.seeds(1, ""); len(seeds) != maxSeeds || !slices.Contains(seeds, c.given[0]) {
		t.Errorf("seeds: %v", seeds)
	}
}
