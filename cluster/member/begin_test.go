package member

import (
	"net/netip"
	"testing"

	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/cluster/ring"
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
