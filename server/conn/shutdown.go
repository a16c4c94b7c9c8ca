package conn

import (
	"net"
	"sync/atomic"
	"syscall"
)

// shutdown lets any goroutine end a connection.
//
// net.Conn.Close waits for goroutines that use the descriptor, and drain uses it while it serves commands. So a session that
// closed another connection would wait for that connection's command, and two clients that close each other would wait for ever.
//
// Therefore only the connection's own goroutine closes the descriptor, after Read has ended. All others shut the socket down,
// which never waits. Then reads and writes fail, the client sees the end of the stream, and done wakes the goroutine if it waits
// for something else.
type shutdown struct {
	started   atomic.Bool
	done      chan struct{} // closed by the first Shutdown
	readEnded atomic.Bool   // Read has ended: the descriptor may be closed
}

// Shutdown ends the connection. Any goroutine may call it, more than once.
func (c *Conn) Shutdown() {
	if !c.shut.started.CompareAndSwap(false, true) {
		return
	}
	close(c.shut.done)
	// Under TLS the end of the stream cannot be sent here, since that would wait for a write under way.
	if half, ok := c.plain().(interface {
		CloseRead() error
		CloseWrite() error
	}); ok {
		_, _ = half.CloseRead(), half.CloseWrite() // they fail if the client has closed the connection already
		return
	}
	c.Wake()
}

// StopReading ends the connection as if the client had closed its side: commands that have arrived still get their replies, except
// blocked commands. Any goroutine may call it, more than once.
func (c *Conn) StopReading() {
	if half, ok := c.plain().(interface{ CloseRead() error }); ok {
		_ = half.CloseRead() // it fails if the connection is closed already
		return
	}
	c.Shutdown()
}

// Done returns a channel that Shutdown closes.
func (c *Conn) Done() <-chan struct{} { return c.shut.done }

// Ended reports whether Shutdown was called or the connection has ended by itself. Any goroutine may call it.
func (c *Conn) Ended() bool { return c.shut.started.Load() || c.shut.readEnded.Load() }

// plain returns the connection below TLS.
func (c *Conn) plain() net.Conn {
	if d, ok := c.Conn.(*sniffConn); ok {
		return d.Conn
	}
	return c.Conn
}

// PeerClosed reports whether the client has closed its side of the connection, although more of what it has sent may be unread.
// Only Linux tells that about a socket. A connection that is no socket may have this method itself.
func (c *Conn) PeerClosed() bool {
	if nc, ok := c.plain().(interface{ PeerClosed() bool }); ok {
		return nc.PeerClosed()
	}
	return socketClosed(c.plain())
}

// Descriptor returns the file descriptor of the socket; -1: there is none.
func (c *Conn) Descriptor() int64 {
	fd := int64(-1)
	if sc, ok := c.plain().(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(n uintptr) { fd = int64(n) }) // it fails if the socket is closed already
		}
	}
	return fd
}

// Close implements net.Conn for redcon. The connection's own goroutine calls it at the end. When the listener stops, its
// goroutine calls it for all remaining connections.
func (c *Conn) Close() error {
	if !c.shut.readEnded.Load() {
		c.Shutdown()
		return nil
	}
	return c.Conn.Close()
}

var _ net.Conn = (*Conn)(nil)
