package network

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const (
	// synRetry is how often a dial repeats its first packet while the other machine is silent.
	synRetry = time.Second
	// keepAlive is when an idle stream probes a machine that has lost power. It is Go's default.
	keepAlive = 15 * time.Second
	// firstPort and ports are the range of the local ports of dialed streams.
	firstPort, ports = 32768, 28000
)

// Host is the network stack of one run of a process.
type Host struct {
	network *Network
	ip      netip.Addr
	site    string

	// The network's mutex guards these fields.
	dead      bool // nothing that the remains of the process do gets out
	frozen    bool
	listeners map[uint16]*Listener
	receivers map[uint16]func(Packet)
	conns     map[*Conn]struct{}
	dials     int
}

// Packet is a datagram.
type Packet struct {
	From netip.AddrPort
	Data []byte
}

// Attach gives an address to a new process. A host without a site is near to all sites.
func (n *Network) Attach(ip netip.Addr, site string) *Host {
	h := n.newHost(ip, site)
	n.change(func() { n.hosts[ip] = h })
	return h
}

func (n *Network) newHost(ip netip.Addr, site string) *Host {
	return &Host{
		network: n, ip: ip, site: site, listeners: map[uint16]*Listener{}, receivers: map[uint16]func(Packet){}, conns: map[*Conn]struct{}{},
	}
}

// Kill ends the process, and leaves its machine running.
func (h *Host) Kill() {
	n := h.network
	n.change(func() {
		h.dead, h.frozen, n.hosts[h.ip] = true, false, n.newHost(h.ip, h.site)
		for c := range h.conns {
			c.endLocked()
			c.wake()
		}
	})
}

// CutPower ends the process and its machine. Data that has not arrived yet is lost.
func (h *Host) CutPower() {
	n := h.network
	var others []*Conn
	n.change(func() {
		h.dead, h.frozen = true, false
		delete(n.hosts, h.ip)
		for c := range h.conns {
			c.other.incoming, c.other.incomingBytes = nil, 0
			others = append(others, c.other)
			c.wake()
		}
	})
	time.AfterFunc(keepAlive, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		for _, c := range others {
			c.orphan = true
			c.wake()
		}
	})
}

// Freeze holds or releases all traffic of the process.
func (h *Host) Freeze(on bool) { h.network.change(func() { h.frozen = on }) }

// Dial opens a stream to an IP address and a port. While the other machine is silent, it waits until ctx ends.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	for pause := h.roundTrip(to.Addr()); err == nil; pause = synRetry {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(pause):
			var c *Conn
			if c, err = h.connect(to); c != nil {
				return c, nil
			}
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
}

func (h *Host) roundTrip(to netip.Addr) time.Duration {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if other := n.hosts[to]; other != nil {
		return 2 * n.delayLocked(h, other)
	}
	return step
}

// connect returns neither a stream nor an error if no answer comes.
func (h *Host) connect(to netip.AddrPort) (*Conn, error) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.dead || h.frozen || !n.routedLocked(h.ip, to.Addr()) {
		return nil, nil
	}
	other := n.hosts[to.Addr()]
	l := other.listeners[to.Port()]
	if l == nil {
		return nil, syscall.ECONNREFUSED
	}
	if len(l.backlog) == cap(l.backlog) {
		return nil, nil
	}
	h.dials++
	service := Service{Port: to.Port()}
	dialed, accepted := h.newConnLocked(uint16(firstPort+h.dials%ports), service), other.newConnLocked(to.Port(), service)
	dialed.other, accepted.other = accepted, dialed
	l.backlog <- accepted
	return dialed, nil
}

// Receive calls receive for each packet to a port. receive must not block. nil closes the port.
func (h *Host) Receive(port uint16, receive func(Packet)) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.receivers[port] = receive
}

// Send sends a copy of data as a packet, from one of the host's ports.
func (h *Host) Send(port uint16, to netip.AddrPort, data []byte) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.dead {
		return
	}
	n.countLocked(Service{Port: to.Port(), Packets: true}, len(data))
	other := n.hosts[to.Addr()]
	if other == nil || !n.passesLocked(h, other) {
		return
	}
	if receive := other.receivers[to.Port()]; receive != nil {
		p := Packet{From: netip.AddrPortFrom(h.ip, port), Data: slices.Clone(data)}
		time.AfterFunc(n.delayLocked(h, other), func() { receive(p) })
	}
}
