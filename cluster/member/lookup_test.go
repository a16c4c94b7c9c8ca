package member

import (
	"net/netip"
	"testing"

	"github.com/rondokv/rondo/cluster/ring/founding"
)

func TestOwnFounder(t *testing.T) {
	c := founding.Charter{Founders: []string{"10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"}}
	local := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("10.0.0.2")}
	for gossip, want := range map[string]int{"10.0.0.1:1": 0, "0.0.0.0:1": 1, ":1": 1, "10.0.0.4:1": -1, "10.0.0.1:2": -1} {
		i, err := ownFounder(c, lookup(t.Context(), c), gossip, local)
		if err != nil {
			i = -1
		}
		if i != want {
			t.Errorf("gossip %s: %d, %v; want %d", gossip, i, err, want)
		}
	}
	if i, err := ownFounder(c, lookup(t.Context(), c), ":2", local, ":1"); i != 1 || err != nil {
		t.Errorf("by its client address: %d, %v", i, err)
	}
	if _, err := ownFounder(c, lookup(t.Context(), c), "10.0.0.1:1", local, "10.0.0.2:1"); err == nil {
		t.Error("a node is two founders, by its gossip address and its client address")
	}
}
