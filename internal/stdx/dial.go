package stdx

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// A Dialer separates the lookup of a name from the time limit of a connection.
//
// A resolver waits 5 s for a dead name server before it asks the next one. A shorter limit around lookup and connection would fail every time.

// LookupHost returns the addresses of a host, with IPv4 first. Give it a ctx without a short deadline, since the resolver has its own limits.
func LookupHost(ctx context.Context, host string) ([]netip.Addr, error) {
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for i, ip := range ips {
		ips[i] = ip.Unmap()
	}
	slices.SortStableFunc(ips, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) })
	return ips, err
}

// Dialer connects to one host without a lookup, and to other hosts as net.Dialer does. The zero Dialer knows no host.
type Dialer struct {
	host string
	ips  []netip.Addr
	err  error // of the lookup
}

// NewDialer looks up the host of addr, which is host:port. DialContext reports a failure.
func NewDialer(ctx context.Context, addr string) Dialer {
	host, _, _ := net.SplitHostPort(addr)
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return Dialer{}
	}
	ips, err := LookupHost(ctx, host)
	return Dialer{host, ips, err}
}

// leastTry is the shortest time that one of several addresses gets.
const leastTry = time.Second

// DialContext tries the host's addresses in turn. They share the time until the deadline of ctx.
func (d Dialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(addr)
	if d.host == "" || host != d.host {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	if d.err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: d.err}
	}
	var first error
	for i, ip := range d.ips {
		var try net.Dialer
		if deadline, ok := ctx.Deadline(); ok {
			try.Timeout = max(time.Until(deadline)/time.Duration(len(d.ips)-i), leastTry)
		}
		conn, err := try.DialContext(ctx, network, net.JoinHostPort(ip.String(), port))
		if err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// DialWithin opens a TCP connection. The limit begins after the lookup.
func DialWithin(ctx context.Context, addr string, limit time.Duration) (net.Conn, error) {
	d := NewDialer(ctx, addr)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return d.DialContext(ctx, "tcp", addr)
}
