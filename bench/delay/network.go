package delay

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Network is a set of proxies with a common delay. Any goroutine may use it.
type Network struct {
	oneWay atomic.Int64 // a time.Duration
	rate   atomic.Int64 // bytes a second; 0: no limit
	open   context.Context
	cancel context.CancelFunc
	done   sync.WaitGroup
}

// NewNetwork returns a network without proxies, and without a delay. The caller must call Close.
func NewNetwork() *Network {
	n := new(Network)
	n.open, n.cancel = context.WithCancel(context.Background())
	return n
}

// SetRoundTrip sets the delay for the bytes that arrive from now on. Each direction gets half of it.
func (n *Network) SetRoundTrip(d time.Duration) { n.oneWay.Store(int64(d / 2)) }

// SetRate limits each direction of each connection to so many bytes a second. 0 means no limit.
func (n *Network) SetRate(bytes int) { n.rate.Store(int64(bytes)) }

// Proxy listens at an address, and connects each caller with target. It returns the address that it has bound.
func (n *Network) Proxy(listen, target string) (string, error) {
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return "", fmt.Errorf("proxy for %s: %w", target, err)
	}
	n.Serve(l, target)
	return l.Addr().String(), nil
}

// Serve connects each caller of a listener with target. Close closes the listener.
func (n *Network) Serve(l net.Listener, target string) {
	context.AfterFunc(n.open, func() { _ = l.Close() })
	n.done.Go(func() {
		for {
			caller, err := l.Accept()
			if err != nil {
				return
			}
			n.done.Go(func() { n.connect(caller, target) })
		}
	})
}

// Close closes all proxies and their connections.
func (n *Network) Close() {
	n.cancel()
	n.done.Wait()
}

// connect relays between a caller and the target, until either side closes. Any error shows as a closed connection.
func (n *Network) connect(caller net.Conn, target string) {
	defer func() { _ = caller.Close() }()
	callee, err := new(net.Dialer).DialContext(n.open, "tcp", target)
	if err != nil {
		return
	}
	defer func() { _ = callee.Close() }()
	ctx, hangUp := context.WithCancel(n.open)
	defer hangUp()
	for _, ends := range [][2]net.Conn{{caller, callee}, {callee, caller}} {
		inFlight := make(chan segment, maxSegments)
		n.done.Go(func() { n.receive(ctx, ends[0], inFlight) })
		n.done.Go(func() {
			defer hangUp()
			n.deliver(ctx, inFlight, ends[1])
		})
	}
	<-ctx.Done()
}

// segment is the bytes of one read.
type segment struct {
	data    []byte
	arrival time.Time
}

// maxSegments limits the segments in flight in one direction. At the limit the proxy stops reading.
const maxSegments = 1024

func (n *Network) receive(ctx context.Context, from net.Conn, inFlight chan<- segment) {
	defer close(inFlight)
	buf := make([]byte, 32<<10)
	for {
		size, err := from.Read(buf)
		if err != nil {
			return
		}
		select {
		case inFlight <- segment{bytes.Clone(buf[:size]), time.Now().Add(time.Duration(n.oneWay.Load()))}:
		case <-ctx.Done():
			return
		}
	}
}

func (n *Network) deliver(ctx context.Context, inFlight <-chan segment, to net.Conn) {
	t, err := newTimer()
	if err != nil {
		return
	}
	defer t.close()
	var free time.Time // when the line has carried the earlier segments
	for s := range inFlight {
		if free.Before(s.arrival) {
			free = s.arrival
		}
		if rate := n.rate.Load(); rate > 0 {
			free = free.Add(time.Duration(len(s.data)) * time.Second / time.Duration(rate))
		}
		if err := t.sleep(time.Until(free)); err != nil || ctx.Err() != nil {
			return
		}
		if _, err := to.Write(s.data); err != nil {
			return
		}
	}
}
