package adminapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/resp"
)

// Ports is a node's answer to resp.PortsQuestion. Each address is ":port" on the host that was asked, host:port elsewhere, or "off".
type Ports struct{ ID, Admin, Gossip, Peer string }

// portsFormat is permanent. Later releases may add words at its end.
const portsFormat = "+RONDO %s admin=%s gossip=%s peer=%s"

// Line returns the answer as a client port sends it.
func (p Ports) Line() string { return fmt.Sprintf(portsFormat+"\r\n", p.ID, p.Admin, p.Gossip, p.Peer) }

// portKind is what listens at an address.
type portKind uint8

const (
	otherPort portKind = iota // also a peer port
	httpPort
	gossipPort
	rondoPort // a client port that has named the other ports
	redisPort // Redis, or a node that refuses the connection
)

// probed is the result of asking a port what it is.
type probed struct {
	addr        string
	kind        portKind
	ports       Ports  // of a rondoPort
	refusal     string // of a redisPort
	sameMachine bool
}

// probeTimeout limits one question to a port.
const probeTimeout = 2 * time.Second

// probe sends resp.PortsQuestion. An error means that nothing answers at addr now.
func (c Client) probe(ctx context.Context, addr string) (probed, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := c.dial(ctx, "tcp", addr)
	if err != nil {
		return probed{}, err
	}
	defer func() { _ = conn.Close() }() // nothing is left to send
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	_, _ = io.WriteString(conn, resp.PortsQuestion) // a server that refuses the connection may have closed it, and sent the reason
	line, err := bufio.NewReader(io.LimitReader(conn, 1024)).ReadString('\n')
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return probed{}, err
	}
	p := probed{addr: addr}
	here, _ := netip.ParseAddrPort(conn.LocalAddr().String())
	there, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
	p.sameMachine = there.Addr().IsLoopback() || there.Addr() == here.Addr()
	_, bad := fmt.Sscanf(line, portsFormat, &p.ports.ID, &p.ports.Admin, &p.ports.Gossip, &p.ports.Peer)
	switch {
	case bad == nil:
		p.kind = rondoPort
	case line == gossip.Greeting:
		p.kind = gossipPort
	case strings.HasPrefix(line, "HTTP/"):
		p.kind = httpPort
	case strings.HasPrefix(line, "-"):
		p.kind, p.refusal = redisPort, strings.TrimSpace(line[1:])
	}
	return p, nil
}

func wrongAddress(format string, args ...any) error { return &SetupError{fmt.Errorf(format, args...)} }

// named returns the full address of a port that a rondoPort has named.
func (p probed) named(port, what string) (string, error) {
	host, number, err := net.SplitHostPort(port)
	switch {
	case err != nil:
		return "", wrongAddress("the %s port of the node at %s is off", what, p.addr)
	case host == "":
		host, _, _ = net.SplitHostPort(p.addr)
	case net.ParseIP(host).IsLoopback() && !p.sameMachine:
		return "", wrongAddress("the %s port of the node at %s is %s, which only that machine can reach", what, p.addr, port)
	}
	return net.JoinHostPort(host, number), nil
}

// shift returns addr with another port; empty if that is no port.
func shift(addr string, by int) string {
	host, text, _ := net.SplitHostPort(addr)
	port, err := strconv.Atoi(text)
	if port += by; err != nil || port < 1 || port > 65535 {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// clientPortOfPeer asks the client port that belongs to addr, if addr is a peer port at its default offset.
func (c Client) clientPortOfPeer(ctx context.Context, addr string) (probed, bool) {
	client := shift(addr, -conf.PeerOffset)
	if client == "" {
		return probed{}, false
	}
	p, err := c.probe(ctx, client)
	if err != nil || p.kind != rondoPort {
		return p, false
	}
	peer, _ := p.named(p.ports.Peer, "peer")
	return p, peer == addr
}
