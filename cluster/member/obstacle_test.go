package member

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring/founding"
)

// A founder that gossip has met over TCP, and that answers no packet, is not reported as stopped.
func TestFounderWithoutUDP(t *testing.T) {
	const addr = "10.0.0.2:17379"
	f := founding.Machine{Charter: founding.Charter{Founders: []string{addr}}}
	for _, doubt := range []gossip.Doubt{gossip.Unproven, gossip.Silent, gossip.Unheard} {
		m := gossip.Member{ID: 2, State: gossip.Suspect, Doubt: doubt, Gossip: addr}
		seen := founding.Sighting{Member: RingMember(m), Up: true, Why: whyNotAlive(&m), Hash: f.Charter.ConfigHash()}
		v := f.Look([]netip.AddrPort{netip.MustParseAddrPort(addr)}, []founding.Sighting{seen})
		if got := strings.Join(founderObstacles(&v, ""), " "); !strings.HasPrefix(got, "Founder "+addr+": running, but no answer over UDP") {
			t.Errorf("%v: %s", doubt, got)
		}
	}
}
