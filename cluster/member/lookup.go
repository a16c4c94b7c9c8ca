package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/internal/stdx"
)

// lookup resolves the founders to addresses in the form that gossip uses. The zero address stands for a name that does not
// resolve now.
func lookup(ctx context.Context, c founding.Charter) []netip.AddrPort {
	out := make([]netip.AddrPort, len(c.Founders))
	var lookups sync.WaitGroup
	for i, f := range c.Founders {
		host, port, _ := net.SplitHostPort(f)
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			continue
		}
		if ip, err := netip.ParseAddr(host); err == nil && ip.Zone() == "" {
			out[i] = netip.AddrPortFrom(ip.Unmap(), uint16(n))
			continue
		}
		lookups.Go(func() {
			if ips, err := stdx.LookupHost(ctx, host); err == nil {
				out[i] = netip.AddrPortFrom(ips[0], uint16(n))
			}
		})
	}
	lookups.Wait()
	return out
}

// errNotFounder reports that the list does not name this node.
var errNotFounder = errors.New("this node is not among --founders")

// ownFounder finds this node among the founders: the entry with the port of one of its bound addresses, and an address of this machine.
// gossip and clients are these bound addresses.
func ownFounder(c founding.Charter, at []netip.AddrPort, gossip string, local []netip.Addr, clients ...string) (int, error) {
	var mine []int
	for _, addr := range append([]string{gossip}, clients...) {
		bound, err := net.ResolveTCPAddr("tcp", addr)
		if err != nil {
			return 0, fmt.Errorf("own address: %w", err)
		}
		ip, _ := netip.AddrFromSlice(bound.IP)
		ip = ip.Unmap()
		for i, a := range at {
			everywhere := (!ip.IsValid() || ip.IsUnspecified()) && slices.Contains(local, a.Addr())
			if a.IsValid() && int(a.Port()) == bound.Port && (everywhere || a.Addr() == ip) {
				mine = append(mine, i)
			}
		}
	}
	switch len(mine) {
	case 1:
		return mine[0], nil
	case 0:
		if i := slices.Index(at, netip.AddrPort{}); i >= 0 {
			return 0, fmt.Errorf("%w, or it is %s, whose name does not resolve: check the name and the name servers", errNotFounder, c.Founders[i])
		}
		return 0, fmt.Errorf("%w: its gossip is at %s, its client ports are %s, and the list is %s", errNotFounder, gossip, strings.Join(clients, " and "),
			strings.Join(c.Founders, ","))
	}
	return 0, fmt.Errorf("this node is twice among --founders: %s and %s are both its own", c.Founders[mine[0]], c.Founders[mine[1]])
}
