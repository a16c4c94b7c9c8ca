package member

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
)

// The machine's first interface is 10.0.2.15, which other machines may have too. Its second interface leads to 192.168.0.0/16.
func TestOwnAddress(t *testing.T) {
	first, second := netip.MustParseAddr("10.0.2.15"), netip.MustParseAddr("192.168.56.11")
	m := machine{
		local: []netip.Addr{netip.MustParseAddr("127.0.0.1"), first, second, netip.MustParseAddr("192.168.56.21")},
		source: func(to netip.Addr) netip.Addr {
			if netip.MustParsePrefix("192.168.0.0/16").Contains(to) {
				return second
			}
			return first
		},
	}
	for name, c := range map[string]struct {
		seeds, gossip string
		members       []string // the hosts for clients and for gossip; this node comes first
		want          string
	}{
		"standalone":                {},
		"a founder":                 {seeds: "192.168.56.12:1 192.168.56.21:1", want: "192.168.56.21"},
		"founders on loopback":      {seeds: "127.0.0.1:1 127.0.0.1:2"},
		"a joining node":            {seeds: "unresolved.invalid:1 192.168.57.12:1", want: "192.168.56.11"},
		"a network only for nodes":  {seeds: "192.168.56.11:1", gossip: "192.168.56.11:1"},
		"a restart":                 {members: []string{"192.168.56.21 192.168.56.21", "192.168.56.12 192.168.56.12"}, want: "192.168.56.21"},
		"clients on another subnet": {members: []string{"10.0.2.15 192.168.56.11", "10.0.2.16 192.168.56.12"}, want: "10.0.2.15"},
		"a shared address":          {members: []string{"10.0.2.15 192.168.56.21", "10.0.2.15 192.168.56.12"}, want: "192.168.56.21"},
		"a lost address":            {members: []string{"172.17.0.2 172.17.0.2", "192.168.56.12 192.168.56.12"}, want: "192.168.56.11"},
		"it listened on loopback":   {members: []string{"127.0.0.1 127.0.0.1"}},
	} {
		s := State{Settings: Settings{Gossip: c.gossip}, given: strings.Fields(c.seeds)}
		if c.members != nil {
			s.doc = &founding.Document{Document: &ring.Document{}}
		}
		for i, hosts := range c.members {
			client, gossip, _ := strings.Cut(hosts, " ")
			s.doc.Members = append(s.doc.Members, ring.Member{Node: ring.Node{ID: ring.NodeID(i + 1)}, Client: client + ":1", Gossip: gossip + ":2"})
		}
		if got, ok := s.ownAddress(t.Context(), 1, m); ok != (c.want != "") || ok && got.String() != c.want {
			t.Errorf("%s: %v, want %q", name, got, c.want)
		}
	}
}

func TestSourceTowardLoopback(t *testing.T) {
	if ip := netip.MustParseAddr("127.0.0.1"); sourceToward(ip) != ip {
		t.Errorf("the source is %v", sourceToward(ip))
	}
}
