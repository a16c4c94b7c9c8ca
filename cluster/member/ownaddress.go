package member

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// seedNamesFor limits the wait of OwnAddress for name servers. A resolver asks its second server after 5 seconds.
const seedNamesFor = 6 * time.Second

// OwnAddress chooses the address that a node announces if it listens on all of local, the addresses of its machine.
// The first rule that gives an address decides:
//
//  1. A member keeps the address that it has in its ring.
//  2. The machine's own address among the founders or seeds.
//  3. The address from which the machine reaches the other members, founders or seeds.
//
// It asks a name server only if IP addresses decide nothing, and the node has no ring yet. It reports false if no rule applies.
// Call it before Begin.
func (c *State) OwnAddress(ctx context.Context, local []netip.Addr) (netip.Addr, bool) {
	id, _, _ := c.store.Identity()
	return c.ownAddress(ctx, id, machine{local: local, source: sourceToward})
}

func (c *State) ownAddress(ctx context.Context, id object.NodeID, m machine) (netip.Addr, bool) {
	var own ring.Member
	if c.doc != nil && c.doc.Holds(id) != nil {
		own = *c.doc.Holds(id)
	}
	if ip := ipOf(own.Client); m.has(ip) && !c.sharesClientHost(&own) {
		return ip, true
	}
	if ip := ipOf(c.Settings.Gossip); ip.IsValid() && !ip.IsUnspecified() {
		return netip.Addr{}, false // the nodes have a network of their own, which clients may not reach
	}
	seeds := c.seeds(id, "")
	ips := []netip.Addr{ipOf(own.Gossip)}
	for _, seed := range seeds {
		ips = append(ips, ipOf(seed))
	}
	if m.has(ips[0]) {
		return ips[0], true
	}
	ip, ok := m.choose(ips[1:]) // a lost address of its own leads nowhere
	if ok || c.doc != nil {
		return ip, ok
	}
	return m.choose(resolveSeeds(ctx, seeds))
}

// sharesClientHost reports whether a member on another machine has the same host for clients, so that clients cannot reach both.
func (c *State) sharesClientHost(own *ring.Member) bool {
	return slices.ContainsFunc(c.doc.Members, func(m ring.Member) bool {
		return ipOf(m.Client) == ipOf(own.Client) && ipOf(m.Gossip) != ipOf(own.Gossip)
	})
}

// machine is the network of the machine that a node runs on.
type machine struct {
	local  []netip.Addr
	source func(to netip.Addr) netip.Addr // the zero address if there is no route
}

// has reports whether ip is an address of the machine that other machines may reach.
func (m machine) has(ip netip.Addr) bool { return ip.IsGlobalUnicast() && slices.Contains(m.local, ip) }

// choose returns the first of the nodes' addresses that is the machine's own, or else the first address that leads to one of them.
func (m machine) choose(nodes []netip.Addr) (netip.Addr, bool) {
	if i := slices.IndexFunc(nodes, m.has); i >= 0 {
		return nodes[i], true
	}
	for _, to := range nodes {
		if !to.IsGlobalUnicast() {
			continue
		}
		if ip := m.source(to); m.has(ip) {
			return ip, true
		}
	}
	return netip.Addr{}, false
}

// sourceToward asks the routing table. Connecting a UDP socket sends no packet.
func sourceToward(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 1)))
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = conn.Close() }() // nothing was sent
	return ipOf(conn.LocalAddr().String())
}

// resolveSeeds returns an address for each seed, or the zero address if its name does not resolve in time.
func resolveSeeds(ctx context.Context, seeds []string) []netip.Addr {
	ctx, done := context.WithTimeout(ctx, seedNamesFor)
	defer done()
	var ips []netip.Addr
	for _, at := range lookup(ctx, founding.Charter{Founders: seeds}) {
		ips = append(ips, at.Addr())
	}
	return ips
}

// ipOf returns the host of host:port, or the zero address if that is no IP address.
func ipOf(addr string) netip.Addr {
	at, _ := netip.ParseAddrPort(addr)
	return at.Addr().Unmap()
}
