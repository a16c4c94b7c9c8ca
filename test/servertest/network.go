package servertest

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/testenv"
)

// Listen opens a port: in memory inside synctest.Test, and on loopback outside.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	if testenv.InVirtualTime() {
		return listenMemory()
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// Connect connects to a port of Listen.
func Connect(addr string) (net.Conn, error) {
	if testenv.InVirtualTime() {
		return dialMemory(addr)
	}
	return net.Dial("tcp", addr)
}

// FetchPage returns the body of a page.
func FetchPage(t testing.TB, url string) string {
	t.Helper()
	dial := func(_ context.Context, _, addr string) (net.Conn, error) { return Connect(addr) }
	res, err := (&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s %v", url, res.Status, err)
	}
	return string(body)
}

// Connections in memory replace sockets inside synctest.Test, because a goroutine that waits for a socket stops the virtual clock.

// memoryPorts are the open ports in memory, of all tests. Their addresses mean nothing to the kernel.
//
//lint:global like the ports of a machine, they are found by their addresses alone
var memoryPorts struct {
	listeners sync.Map // of *memoryListener, by address
	last      atomic.Uint32
}

func newMemoryAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 10000 + int(memoryPorts.last.Add(1)%40000)}
}

// memoryListener accepts the connections of dialMemory.
type memoryListener struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
}

func listenMemory() *memoryListener {
	l := &memoryListener{addr: newMemoryAddr(), conns: make(chan net.Conn), closed: make(chan struct{})}
	memoryPorts.listeners.Store(l.addr.String(), l)
	return l
}

func (l *memoryListener) Addr() net.Addr { return l.addr }

func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *memoryListener) Close() error {
	if memoryPorts.listeners.CompareAndDelete(l.addr.String(), l) {
		close(l.closed)
	}
	return nil
}

func dialMemory(addr string) (net.Conn, error) {
	found, _ := memoryPorts.listeners.Load(addr)
	l, open := found.(*memoryListener)
	if !open {
		return nil, syscall.ECONNREFUSED
	}
	up, down, local := newMemoryStream(), newMemoryStream(), newMemoryAddr()
	select {
	case l.conns <- &memoryConn{in: up, out: down, local: l.addr, remote: local}:
		return &memoryConn{in: down, out: up, local: local, remote: l.addr}, nil
	case <-l.closed:
		return nil, syscall.ECONNREFUSED
	}
}

// memoryStream is one direction of a connection. Like a socket, and unlike net.Pipe, it has a buffer.
type memoryStream struct {
	mu                          sync.Mutex
	changed                     sync.Cond
	unread                      bytes.Buffer
	capacity                    int
	closed                      bool // by either end
	readDeadline, writeDeadline time.Time
}

func newMemoryStream() *memoryStream {
	s := &memoryStream{capacity: 4 << 20}
	s.changed.L = &s.mu
	return s
}

func (s *memoryStream) change(edit func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit()
	s.changed.Broadcast()
	return nil
}

// waitLocked waits for a change, or for a deadline.
func (s *memoryStream) waitLocked(deadline time.Time) {
	if !deadline.IsZero() {
		timer := time.AfterFunc(time.Until(deadline), func() { _ = s.change(func() {}) })
		defer timer.Stop()
	}
	s.changed.Wait()
}

func hasPassed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

func (s *memoryStream) read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; !hasPassed(s.readDeadline); s.waitLocked(s.readDeadline) {
		if s.unread.Len() > 0 {
			s.changed.Broadcast()
			return s.unread.Read(p)
		}
		if s.closed {
			return 0, io.EOF
		}
	}
	return 0, os.ErrDeadlineExceeded
}

func (s *memoryStream) write(p []byte) (written int, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; !hasPassed(s.writeDeadline); s.waitLocked(s.writeDeadline) {
		if s.closed {
			return written, syscall.EPIPE
		}
		if n := min(len(p)-written, s.capacity-s.unread.Len()); n > 0 {
			s.unread.Write(p[written : written+n])
			written += n
			s.changed.Broadcast()
		}
		if written == len(p) {
			return written, nil
		}
	}
	return written, os.ErrDeadlineExceeded
}

// memoryConn is one end of a connection, which the server takes for a local TCP connection.
type memoryConn struct {
	in, out       *memoryStream
	local, remote net.Addr
}

func (c *memoryConn) Read(p []byte) (int, error)  { return c.in.read(p) }
func (c *memoryConn) Write(p []byte) (int, error) { return c.out.write(p) }
func (c *memoryConn) LocalAddr() net.Addr         { return c.local }
func (c *memoryConn) RemoteAddr() net.Addr        { return c.remote }
func (c *memoryConn) CloseRead() error            { return c.in.change(func() { c.in.closed = true }) }
func (c *memoryConn) CloseWrite() error           { return c.out.change(func() { c.out.closed = true }) }

func (c *memoryConn) Close() error {
	_ = c.CloseRead()
	return c.CloseWrite()
}

func (c *memoryConn) SetReadBuffer(n int) error  { return c.in.change(func() { c.in.capacity = n }) }
func (c *memoryConn) SetWriteBuffer(n int) error { return c.out.change(func() { c.out.capacity = n }) }

func (c *memoryConn) SetReadDeadline(t time.Time) error {
	return c.in.change(func() { c.in.readDeadline = t })
}

func (c *memoryConn) SetWriteDeadline(t time.Time) error {
	return c.out.change(func() { c.out.writeDeadline = t })
}

func (c *memoryConn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}
