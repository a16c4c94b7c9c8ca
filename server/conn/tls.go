package conn

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/resp"
)

// TLSOptions let clients use TLS on the listeners of both ports. The first byte of a connection tells whether it uses TLS.
type TLSOptions struct {
	Config *tls.Config
	// Required refuses clients without TLS.
	Required bool
}

const (
	// handshakeByte is the first byte of every TLS connection, and of no command.
	handshakeByte = 0x16
	// handshakeTimeout bounds how long a handshake may take.
	handshakeTimeout = 10 * time.Second
	// closeTimeout bounds how long closing waits to tell the client of it, which TLS requires.
	closeTimeout = 100 * time.Millisecond

	errTLSRequired resp.Error = "DENIED this port takes TLS connections only"
)

// sniffConn is a connection whose first read finds out whether it uses TLS.
//
// A handshake that is interrupted by a deadline is lost, so deadlines that are set during the handshake take effect after it.
type sniffConn struct {
	net.Conn    // the connection below TLS
	group       *Group
	sender      *sender
	secure      atomic.Pointer[tls.Conn] // set by the first read; nil: no TLS
	decided     bool                     // the first byte was read; used by the reading goroutine only
	established bool

	mu          sync.Mutex
	inHandshake bool      // a handshake is under way
	later       time.Time // the read deadline that was set during the handshake
	asked       bool
}

// Read implements net.Conn.
func (d *sniffConn) Read(p []byte) (int, error) {
	if !d.decided {
		n, err := d.Conn.Read(p[:1])
		if n == 0 {
			return 0, err
		}
		d.decided = true
		switch {
		case p[0] == handshakeByte:
			d.secure.Store(tls.Server(&tlsTransport{Conn: d.Conn, sender: d.sender, first: true}, d.group.tls.Config))
		case d.group.tls.Required:
			d.refusePlain(p[0])
			return 0, io.EOF
		default:
			return n, err
		}
	}
	secure := d.secure.Load()
	if secure == nil {
		return d.Conn.Read(p)
	}
	if !d.established {
		if err := d.handshake(secure); err != nil {
			return 0, err
		}
		d.established = true
	}
	return secure.Read(p)
}

// refusePlain answers a client without TLS, whose first byte was read. Only resp.PortsQuestion gets no error.
func (d *sniffConn) refusePlain(first byte) {
	_ = d.Conn.SetDeadline(time.Now().Add(time.Second))
	if first == resp.PortsQuestion[0] && d.group.Ports != "" {
		rest := make([]byte, len(resp.PortsQuestion))
		if n, _ := d.Conn.Read(rest); string(rest[:n]) == resp.PortsQuestion[1:] {
			_, _ = io.WriteString(d.Conn, d.group.Ports) // the connection closes anyway
			return
		}
	}
	d.group.Counters.Rejected.Add(1)
	_, _ = d.Conn.Write(errTLSRequired.Value().AppendTo(nil, 2)) // a client without TLS may read this
}

// handshake does the handshake with a deadline of its own.
func (d *sniffConn) handshake(secure *tls.Conn) error {
	d.mu.Lock()
	d.inHandshake = true
	err := d.Conn.SetReadDeadline(time.Now().Add(handshakeTimeout))
	d.mu.Unlock()
	if err == nil {
		err = secure.Handshake()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.inHandshake = false
	if err != nil {
		d.group.Counters.TLSFailed.Add(1)
		d.group.handshakes.Log(d.group.log, d.RemoteAddr(), err)
		return io.EOF // not the error itself, since a deadline error would only make the reader try again
	}
	d.group.Counters.TLS.Add(1)
	if !d.asked {
		d.later = time.Unix(1, 0) // wakes the reader, which then sets the deadline that it wants
	}
	return d.Conn.SetReadDeadline(d.later)
}

// SetReadDeadline implements net.Conn.
func (d *sniffConn) SetReadDeadline(t time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.inHandshake {
		d.later, d.asked = t, true
		return nil
	}
	return d.Conn.SetReadDeadline(t)
}

// Write implements net.Conn.
func (d *sniffConn) Write(p []byte) (int, error) {
	if secure := d.secure.Load(); secure != nil {
		return secure.Write(p)
	}
	return d.sender.Write(p)
}

// Close implements net.Conn.
func (d *sniffConn) Close() error {
	secure := d.secure.Load()
	if secure == nil {
		return d.Conn.Close()
	}
	if p, ok := secure.NetConn().(*tlsTransport); ok {
		p.closing.Store(true)
	}
	return secure.Close()
}

// tlsTransport is the connection that TLS reads from and writes to.
type tlsTransport struct {
	net.Conn
	sender  *sender
	first   bool // the first byte was read already, and must be read again
	closing atomic.Bool
}

// Read implements net.Conn.
func (c *tlsTransport) Read(p []byte) (int, error) {
	if c.first && len(p) > 0 {
		p[0], c.first = handshakeByte, false
		return 1, nil
	}
	return c.Conn.Read(p)
}

// Write implements net.Conn. Closing sends a last message, which does not wait for a client that does not read.
func (c *tlsTransport) Write(p []byte) (int, error) {
	switch {
	case !c.closing.Load():
		return c.sender.Write(p)
	case c.sender.backlog.active():
		return 0, net.ErrClosed
	}
	_ = c.Conn.SetWriteDeadline(time.Now().Add(closeTimeout)) // if the socket is closed, the write says so
	return c.Conn.Write(p)
}

// SetWriteDeadline implements net.Conn. It does nothing, because Write has its own deadlines.
func (*tlsTransport) SetWriteDeadline(time.Time) error { return nil }
