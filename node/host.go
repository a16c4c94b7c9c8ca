package node

import (
	"context"
	"net"
	"time"

	"github.com/rondokv/rondo/admin/usage"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/engine"
)

// Host is the machine under a node. Start calls it to bind the TCP ports, and to give each layer its disk, network and clocks.
type Host interface {
	// Listen binds a TCP port. The listener must have the method SetDeadline of net.TCPListener.
	Listen(ctx context.Context, addr string) (net.Listener, error)
	// Store, Core, Gossip and Links complete the options of a layer, before the layer starts.
	Store(*engine.Options)
	Core(*cluster.Options)
	Gossip(*member.Settings)
	Links(*peer.Options)
	// NewLoad returns member.Options.Load.
	NewLoad() func(time.Time) (uint32, bool)
}

// realHost is the machine that the process runs on, which each layer uses by default.
type realHost struct{}

func (realHost) Listen(ctx context.Context, addr string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}

func (realHost) Store(*engine.Options)                   {}
func (realHost) Core(o *cluster.Options)                 { o.Now, o.Monotonic = clocks() }
func (realHost) Gossip(*member.Settings)                 {}
func (realHost) Links(*peer.Options)                     {}
func (realHost) NewLoad() func(time.Time) (uint32, bool) { return new(usage.Load).Read }
