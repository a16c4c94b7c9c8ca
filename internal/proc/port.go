package proc

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
)

// The distances of a node's default ports from its client port. The cluster bus of redis-server has the distance of the peer port.
const (
	ForwardDistance = 1000
	PeerDistance    = 10000
	GossipDistance  = 11000
	AdminDistance   = 12000

	sentinelDistance = 20000 // the Sentinel port; its data port and its replica port follow, 1000 apart
	lockDistance     = 2000  // no server uses this port
)

// All ports of a block end in the same three digits, so no two blocks share a port. The highest port of the last block is 32767.
// Outgoing connections and listeners on port 0 get higher ports from the kernel, so they cannot take the port of a stopped server.
const (
	firstBlock = 10000
	blocks     = 768
)

// Ports is a reserved block of ports on loopback: a client port, and the ports that a node derives from it.
//
// The reservation is a UDP socket. So it holds against all processes that call ReservePorts, it does not keep a server from binding
// the ports, and it ends with the process. It also ends when the Ports are garbage, so keep them until Release.
type Ports struct {
	First int // the client port
	lock  io.Closer
}

// ReservePorts reserves a block whose ports are all free.
func ReservePorts() (*Ports, error) {
	start := rand.N(blocks) // the peers of a block's last user may still send to it
	for i := range blocks {
		if p := ReservePortsAt(firstBlock + (start+i)%blocks); p != nil {
			return p, nil
		}
	}
	return nil, fmt.Errorf("no free port on 127.0.0.1 from %d to %d whose derived ports are free too", firstBlock, firstBlock+blocks-1)
}

// ReservePortsAt reserves the block of a client port. It returns nil if the block is reserved already, or if one of its ports is in use.
func ReservePortsAt(first int) *Ports {
	p := &Ports{First: first}
	lock, err := net.ListenPacket("udp", p.Addr(lockDistance))
	if err != nil {
		return nil
	}
	p.lock = lock
	// The lock comes first, because the probes take the ports for a moment.
	if !p.free() {
		p.Release()
		return nil
	}
	return p
}

func (p *Ports) free() bool {
	for _, addr := range p.Addrs() {
		ln, err := net.Listen("tcp", addr)
		if err != nil {
			return false
		}
		_ = ln.Close() // nothing was accepted
	}
	socket, err := net.ListenPacket("udp", p.Addr(GossipDistance))
	return err == nil && socket.Close() == nil
}

// Addr returns the host:port at a distance from the client port.
func (p *Ports) Addr(distance int) string { return "127.0.0.1:" + strconv.Itoa(p.First+distance) }

// Addrs returns all addresses of the block: for clients, forwarding, peers, gossip and admin commands, and the three of Sentinel.
func (p *Ports) Addrs() (addrs []string) {
	for _, distance := range []int{0, ForwardDistance, PeerDistance, GossipDistance, AdminDistance, sentinelDistance, sentinelDistance + 1000, sentinelDistance + 2000} {
		addrs = append(addrs, p.Addr(distance))
	}
	return addrs
}

// Release ends the reservation. Call it when the server will not start again. A second call does nothing.
func (p *Ports) Release() {
	_ = p.lock.Close() // nothing was sent
}
