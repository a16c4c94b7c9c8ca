package gossip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// maxStreams bounds the incoming streams: memberlist starts a goroutine for each and keeps it for streamTimeout.
const maxStreams = 256

// portTries is how often port 0 is tried: the port that is free for TCP may be taken for UDP.
const portTries = 10

// transport is memberlist's own, UDP and TCP on one port, with two additions: a bound on incoming streams, and a Shutdown that
// also ends streams and dials under way, so that this node does not use the network afterwards.
type transport struct {
	Port
	network Network
	ctx     context.Context
	cancel  context.CancelFunc
	streams chan net.Conn
	stopped chan struct{} // closed when the listeners are closed
	wg      sync.WaitGroup
	logger  *log.Logger

	mu     sync.Mutex
	open   map[*trackedConn]struct{}
	in     int
	closed bool
}

func newTransport(network Network, bind netip.AddrPort, l *log.Logger) (*transport, error) {
	var (
		nt  Port
		err error
	)
	for range portTries {
		nt, err = network.Bind(bind, l)
		if err == nil || bind.Port() != 0 {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("gossip: listening on %s: %w", bind, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &transport{
		Port: nt, network: network, ctx: ctx, cancel: cancel, logger: l,
		streams: make(chan net.Conn), stopped: make(chan struct{}), open: map[*trackedConn]struct{}{},
	}
	t.wg.Go(t.accept)
	return t, nil
}

func (t *transport) port() uint16 { return uint16(t.GetAutoBindPort()) }

func (t *transport) accept() {
	for {
		select {
		case c := <-t.Port.StreamCh():
			conn, err := t.track(c, true)
			if err != nil {
				t.logger.Printf("[WARN] gossip: stream from %s refused: %v", c.RemoteAddr(), err)
				continue
			}
			select {
			case t.streams <- conn:
			case <-t.ctx.Done():
				_ = conn.Close()
			}
		case <-t.stopped:
			return
		}
	}
}

// StreamCh hides the unbounded one.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	c, err := t.network.Dial(t.ctx, a.Addr, timeout)
	if err != nil {
		return nil, err
	}
	return t.track(c, false)
}

var errStreams = errors.New("gossip: shut down, or too many streams")

func (t *transport) track(c net.Conn, in bool) (net.Conn, error) {
	tc := &trackedConn{Conn: c, t: t, in: in}
	t.mu.Lock()
	refuse := t.closed || in && t.in >= maxStreams
	if !refuse {
		t.open[tc] = struct{}{}
		if in {
			t.in++
		}
	}
	t.mu.Unlock()
	if refuse {
		_ = c.Close()
		return nil, errStreams
	}
	return tc, nil
}

// Shutdown closes the listeners and every stream, and joins the goroutines of both transports.
func (t *transport) Shutdown() error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return nil
	}
	t.closed = true
	open := slices.Collect(maps.Keys(t.open))
	t.mu.Unlock()
	t.cancel()
	for _, c := range open {
		_ = c.Close()
	}
	// accept goes on until the listeners are gone: one of them may be handing it a stream.
	err := t.Port.Shutdown()
	close(t.stopped)
	t.wg.Wait()
	return err
}

type trackedConn struct {
	net.Conn
	t    *transport
	in   bool
	once sync.Once
	read bool // Read was called
}

// Greeting is the answer of a gossip port to a stream that begins with a capital letter, as HTTP does. No stream of gossip does: it begins
// with the type byte of its label, 244.
const Greeting = "+GOSSIP\r\n"

// errText ends a stream that got the Greeting, or that was closed before its first byte, as by a health check. logBridge knows it by
// its text, since memberlist passes on nothing else.
var errText = errors.New("gossip: a client asked what this port is")

// Read implements net.Conn.
func (c *trackedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	first := c.in && !c.read
	c.read = true
	switch {
	case first && n == 0 && errors.Is(err, io.EOF):
		return 0, errText
	case first && n > 0 && 'A' <= p[0] && p[0] <= 'Z':
		_, _ = io.WriteString(c.Conn, Greeting) // the stream ends anyway
		return 0, errText
	}
	return n, err
}

// Close gives the stream's place back.
func (c *trackedConn) Close() error {
	c.once.Do(func() {
		c.t.mu.Lock()
		defer c.t.mu.Unlock()
		delete(c.t.open, c)
		if c.in {
			c.t.in--
		}
	})
	return c.Conn.Close()
}
