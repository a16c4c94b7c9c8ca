package member

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// ownLookupFor is how long a start waits for a name server if it has an address to fall back on.
	ownLookupFor = 2 * time.Second
	// vacantAfter is how long a start waits for an answer from its own address. A firewall may drop the question.
	vacantAfter = 500 * time.Millisecond
)

// resolveOwn replaces the name in this node's gossip address with an IP address. last is the address of the previous run. It stands in
// for a name that does not resolve, if the machine still has it.
func (c *State) resolveOwn(ctx context.Context, addr, last string, at Here) (string, error) {
	host, port, err := net.SplitHostPort(addr)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP == nil {
		return addr, err
	}
	before, err := netip.ParseAddrPort(last)
	kept := err == nil && !at.lost(last)
	if kept {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, ownLookupFor)
		defer cancel()
	}
	ips, err := stdx.LookupHost(ctx, host)
	switch {
	case err == nil:
		return net.JoinHostPort(ips[0].String(), port), nil
	case !kept:
		return "", fmt.Errorf("look up this node's own name: %w. Check the name servers, or set peer-advertise to an IP address", err)
	}
	c.Logger.Warn("this node's own name does not resolve, so it keeps its last address", "name", host, "address", before.Addr(), "reason", err)
	return net.JoinHostPort(before.Addr().String(), port), nil
}

// checkVacant fails if a node answers at the gossip address that this node is about to announce. A cloned machine would otherwise speak
// in the original's name, and gossip could not tell the two apart. REQUIRES: this node's gossip port is not bound yet.
func checkVacant(ctx context.Context, network gossip.Network, addr string) error {
	conn, err := cmp.Or(network, gossip.Network(gossip.Sockets{})).Dial(ctx, addr, vacantAfter)
	if err != nil {
		return nil
	}
	defer func() { _ = conn.Close() }() // nothing is left to send
	_ = conn.SetDeadline(time.Now().Add(vacantAfter))
	_, _ = io.WriteString(conn, "OPTIONS * HTTP/1.0\r\n\r\n") // without the question, no greeting comes
	if line, _ := bufio.NewReader(io.LimitReader(conn, int64(len(gossip.Greeting)))).ReadString('\n'); line != gossip.Greeting {
		return nil
	}
	return fmt.Errorf("another node already runs at %s, which this node would announce. Were its settings copied from another machine? "+
		"Give this node its own advertise and peer-advertise. A copy of a data directory also needs its own gossip-key", addr)
}
