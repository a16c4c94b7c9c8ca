package whole

import (
	"context"
	"log"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/test/whole/network"
)

// packetBuffer is how many packets wait for a node. Further packets are lost.
const packetBuffer = 256

// gossipNetwork implements gossip.Network.
type gossipNetwork struct{ host *network.Host }

func (g gossipNetwork) Dial(ctx context.Context, addr string, limit time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return g.host.Dial(ctx, addr)
}

func (g gossipNetwork) Bind(at netip.AddrPort, _ *log.Logger) (gossip.Port, error) {
	l, err := g.host.Listen(at.Port())
	if err != nil {
		return nil, err
	}
	port := &gossipPort{host: g.host, at: at, listener: l, packets: make(chan *memberlist.Packet, packetBuffer)}
	g.host.Receive(at.Port(), func(p network.Packet) {
		select {
		case port.packets <- &memberlist.Packet{Buf: p.Data, From: net.UDPAddrFromAddrPort(p.From), Timestamp: time.Now()}:
		default:
		}
	})
	return port, nil
}

// gossipPort implements gossip.Port.
type gossipPort struct {
	memberlist.NodeAwareTransport // nil: it stands for the methods that dial

	host     *network.Host
	at       netip.AddrPort
	listener *network.Listener
	packets  chan *memberlist.Packet
}

func (p *gossipPort) GetAutoBindPort() int                { return int(p.at.Port()) }
func (p *gossipPort) PacketCh() <-chan *memberlist.Packet { return p.packets }
func (p *gossipPort) StreamCh() <-chan net.Conn           { return p.listener.Streams() }

func (p *gossipPort) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return p.at.Addr().AsSlice(), int(p.at.Port()), nil
}

func (p *gossipPort) WriteToAddress(data []byte, to memberlist.Address) (time.Time, error) {
	return p.WriteTo(data, to.Addr)
}

func (p *gossipPort) WriteTo(data []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		p.host.Send(p.at.Port(), to, data)
	}
	return time.Now(), err
}

func (p *gossipPort) Shutdown() error {
	p.host.Receive(p.at.Port(), nil)
	return p.listener.Close()
}
