package network

import (
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// backlog is how many streams may wait for Accept. Further dials get no answer.
const backlog = 512

// Listener implements net.Listener.
type Listener struct {
	host    *Host
	port    uint16
	backlog chan net.Conn
	closed  chan struct{}

	// The network's mutex guards these fields.
	deadline time.Time
	moved    chan struct{} // closed and replaced when the deadline changes
}

// Listen binds a port.
func (h *Host) Listen(port uint16) (*Listener, error) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if h.listeners[port] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: syscall.EADDRINUSE}
	}
	l := &Listener{host: h, port: port, backlog: make(chan net.Conn, backlog), closed: make(chan struct{}), moved: make(chan struct{})}
	h.listeners[port] = l
	return l, nil
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(l.host.ip, l.port))
}

// Streams returns the streams that Accept would return, for a caller that needs a channel.
func (l *Listener) Streams() <-chan net.Conn { return l.backlog }

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		l.host.network.mu.Lock()
		deadline, moved := l.deadline, l.moved
		l.host.network.mu.Unlock()
		if passed(deadline, time.Now()) {
			return nil, os.ErrDeadlineExceeded
		}
		select {
		case c := <-l.backlog:
			return c, nil
		case <-l.closed:
			return nil, net.ErrClosed
		case <-moved:
		case <-alarm(deadline):
		}
	}
}

// SetDeadline is that of net.TCPListener.
func (l *Listener) SetDeadline(t time.Time) error {
	l.host.network.mu.Lock()
	defer l.host.network.mu.Unlock()
	close(l.moved)
	l.deadline, l.moved = t, make(chan struct{})
	return nil
}

// Close implements net.Listener. It ends the streams that were not accepted.
func (l *Listener) Close() error {
	l.host.network.mu.Lock()
	defer l.host.network.mu.Unlock()
	if l.host.listeners[l.port] != l {
		return net.ErrClosed
	}
	delete(l.host.listeners, l.port)
	close(l.closed)
	for {
		select {
		case c := <-l.backlog:
			c.(*Conn).closeLocked()
		default:
			return nil
		}
	}
}
