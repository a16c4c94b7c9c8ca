package network

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"
)

// window is how many unread bytes a stream holds before its writer waits.
const window = 1 << 20

// Conn is one end of a stream. It implements net.Conn for one reader and one writer at a time.
type Conn struct {
	host               *Host
	port               uint16
	service            Service
	other              *Conn
	readable, writable chan struct{}
	readTimer          *time.Timer // only the reader uses it

	// The network's mutex guards these fields.
	incoming        []segment
	incomingBytes   int
	closed          bool // by Close
	readClosed      bool // by CloseRead
	ended           bool // the end of the stream was sent
	orphan          bool // it has sent something to an end that is gone
	readBy, writeBy time.Time
}

// segment is the data of one write. A segment without data is the end of the stream.
type segment struct {
	data []byte
	due  time.Time
}

// wait says when a read or a write should try again, besides when its end is woken.
type wait struct {
	until   time.Time       // zero: no time
	changed <-chan struct{} // nil unless a fault holds it up
}

func (h *Host) newConnLocked(port uint16, s Service) *Conn {
	c := &Conn{host: h, port: port, service: s, readable: make(chan struct{}, 1), writable: make(chan struct{}, 1)}
	h.conns[c] = struct{}{}
	return c
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	for {
		n, w, err := c.tryRead(p)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		var due <-chan time.Time
		if !w.until.IsZero() {
			if c.readTimer == nil {
				c.readTimer = time.NewTimer(0)
			}
			c.readTimer.Reset(time.Until(w.until))
			due = c.readTimer.C
		}
		select {
		case <-c.readable:
		case <-w.changed:
		case <-due:
		}
	}
}

func (c *Conn) tryRead(p []byte) (got int, w wait, err error) {
	n := c.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	now, empty := time.Now(), len(c.incoming) == 0
	w.until = c.readBy
	switch {
	case c.closed:
		err = net.ErrClosed
	case c.host.dead, empty && c.resetLocked():
		err = syscall.ECONNRESET
	case passed(c.readBy, now):
		err = os.ErrDeadlineExceeded
	case c.readClosed:
		err = io.EOF
	case empty && c.orphan, !empty && !n.passesLocked(c.other.host, c.host):
		w.changed = n.changed
	case empty:
	case c.incoming[0].due.After(now):
		if due := c.incoming[0].due; w.until.IsZero() || due.Before(w.until) {
			w.until = due
		}
	case c.incoming[0].data == nil:
		err = io.EOF
	default:
		got = c.takeLocked(p, now)
	}
	return got, w, err
}

func (c *Conn) takeLocked(p []byte, now time.Time) (got int) {
	for len(c.incoming) > 0 && got < len(p) {
		s := &c.incoming[0]
		if s.data == nil || s.due.After(now) {
			break
		}
		n := copy(p[got:], s.data)
		got += n
		if s.data = s.data[n:]; len(s.data) == 0 {
			c.incoming = slices.Delete(c.incoming, 0, 1)
		}
	}
	if c.incomingBytes >= window {
		poke(c.other.writable)
	}
	c.incomingBytes -= got
	return got
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	for {
		sent, w, err := c.tryWrite(p)
		if sent {
			return len(p), nil
		} else if err != nil {
			return 0, err
		}
		select {
		case <-c.writable:
		case <-w.changed:
		case <-alarm(w.until):
		}
	}
}

func (c *Conn) tryWrite(p []byte) (sent bool, w wait, err error) {
	n := c.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case c.closed:
		return false, w, net.ErrClosed
	case c.host.dead, c.ended, c.resetLocked():
		return false, w, syscall.EPIPE
	case passed(c.writeBy, time.Now()):
		return false, w, os.ErrDeadlineExceeded
	case len(p) == 0:
	case c.other.host.dead, c.other.closed:
		c.orphan = true
		poke(c.readable)
	case c.other.incomingBytes >= window:
		return false, wait{until: c.writeBy, changed: n.changed}, nil
	default:
		n.countLocked(c.service, len(p))
		c.sendLocked(slices.Clone(p))
	}
	return true, w, nil
}

func (c *Conn) sendLocked(data []byte) {
	to := c.other
	to.incoming = append(to.incoming, segment{data, time.Now().Add(c.host.network.delayLocked(c.host, to.host))})
	to.incomingBytes += len(data)
	if len(to.incoming) == 1 {
		poke(to.readable)
	}
}

// resetLocked reports whether the other machine has answered that it does not know this stream.
func (c *Conn) resetLocked() bool {
	return c.orphan && !c.other.host.frozen && c.host.network.routedLocked(c.host.ip, c.other.host.ip)
}

// PeerClosed reports whether the end of the stream has arrived, although data before it may be unread. Linux calls that POLLRDHUP.
func (c *Conn) PeerClosed() bool {
	n := c.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.closed || c.readClosed || c.resetLocked() {
		return true
	}
	if len(c.incoming) == 0 {
		return false
	}
	last := c.incoming[len(c.incoming)-1]
	return last.data == nil && !last.due.After(time.Now()) && n.passesLocked(c.other.host, c.host)
}

func (c *Conn) endLocked() {
	if !c.ended {
		c.ended = true
		c.sendLocked(nil)
	}
}

func (c *Conn) closeWriteLocked() {
	if !c.host.dead {
		c.endLocked()
	}
}

func (c *Conn) closeLocked() {
	c.closeWriteLocked()
	c.closed = true
	delete(c.host.conns, c)
	c.wake()
	poke(c.other.writable)
}

// edit runs change under the mutex.
func (c *Conn) edit(change func()) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	change()
	return nil
}

// Close implements net.Conn.
func (c *Conn) Close() error { return c.edit(c.closeLocked) }

// CloseWrite is that of net.TCPConn.
func (c *Conn) CloseWrite() error { return c.edit(c.closeWriteLocked) }

// CloseRead is that of net.TCPConn.
func (c *Conn) CloseRead() error { return c.edit(func() { c.readClosed = true; poke(c.readable) }) }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	return c.edit(func() { c.readBy, c.writeBy = t, t; c.wake() })
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	return c.edit(func() { c.readBy = t; poke(c.readable) })
}

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	return c.edit(func() { c.writeBy = t; poke(c.writable) })
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.host.ip, c.port))
}

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.other.LocalAddr() }

func (c *Conn) wake() {
	poke(c.readable)
	poke(c.writable)
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func passed(deadline, now time.Time) bool { return !deadline.IsZero() && !now.Before(deadline) }

// alarm returns a channel that receives at a deadline, or nil without a deadline.
func alarm(deadline time.Time) <-chan time.Time {
	if deadline.IsZero() {
		return nil
	}
	return time.After(time.Until(deadline))
}
