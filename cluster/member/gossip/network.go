package gossip

import (
	"context"
	"log"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/internal/stdx"
)

// Network is where gossip binds its port, and dials the ports of other nodes. Any goroutine may call it.
type Network interface {
	// Bind opens a port for packets and for streams.
	Bind(at netip.AddrPort, l *log.Logger) (Port, error)
	// Dial opens a stream. It waits until ctx ends, and at most for limit.
	Dial(ctx context.Context, addr string, limit time.Duration) (net.Conn, error)
}

// Port is a bound gossip port. Gossip does not use its methods for dialing.
type Port interface {
	memberlist.NodeAwareTransport
	// GetAutoBindPort returns the number of the port.
	GetAutoBindPort() int
}

// Sockets is the Network of the machine.
type Sockets struct{}

// Bind implements Network.
func (Sockets) Bind(at netip.AddrPort, l *log.Logger) (Port, error) {
	return memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{at.Addr().String()}, BindPort: int(at.Port()), Logger: l})
}

// Dial implements Network.
func (Sockets) Dial(ctx context.Context, addr string, limit time.Duration) (net.Conn, error) {
	return stdx.DialWithin(ctx, addr, limit)
}
