package conn

import (
	"errors"
	"io"
	"os"
	"time"
)

// This file reads from and writes to the socket, and enforces timeouts.

// receive reads and serves commands until the connection ends, and returns why it ended.
func (c *Conn) receive() error {
	socket := rawSocket(c.Conn)
	for {
		if c.group.stopping.Load() {
			return io.EOF
		}
		c.armIdle()
		var err error
		if socket != nil {
			err = c.drain(socket)
		} else {
			err = c.readOnce()
		}
		switch {
		case c.ended != nil:
			return c.ended
		case err == nil:
			continue
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		}
		c.unsure = false // the loop reads next, which would show the end of the stream
		if err := c.overdue(); err != nil {
			return err
		}
		c.arm()
	}
}

// readOnce reads from a connection without a raw socket, such as one with TLS.
func (c *Conn) readOnce() error {
	n, err := c.Conn.Read(c.room())
	if n > 0 {
		return c.took(n)
	}
	return err
}

// armIdle sets a read deadline if the connection needs one and has none.
func (c *Conn) armIdle() {
	if c.deadline == 0 && c.group.limits.Load().IdleTimeout > 0 {
		c.arm()
	}
}

// overdue returns why the connection must end; nil if the read deadline that has passed was outdated, or was set by Wake to wake
// the reader.
func (c *Conn) overdue() error {
	c.handler.Woken()
	set, now := c.group.limits.Load(), c.group.Now()
	if c.group.stopping.Load() || c.shut.started.Load() {
		return io.EOF
	}
	if c.mayIdleOut(set) && now-c.readAt.Load() >= int64(set.IdleTimeout) {
		return c.abort(Idle, "idle")
	}
	if c.tooSlow() {
		return c.abort(SlowCommand, "unfinished command came in too slowly")
	}
	return nil
}

// mayIdleOut reports whether the connection ends when the client is silent for long.
func (c *Conn) mayIdleOut(set *Limits) bool {
	return set.IdleTimeout > 0 && !c.handler.Passive()
}

// tooSlow reports whether the unfinished command is older than the command timeout and has arrived at less than MinRate.
func (c *Conn) tooSlow() bool {
	timeout := int64(c.group.limits.Load().CommandTimeout)
	if c.began == 0 || timeout <= 0 {
		return false
	}
	age := c.group.Now() - c.began
	return age >= timeout && int64(len(c.buf)) < age*MinRate/int64(time.Second)
}

// arm sets the next read deadline. When a deadline passes, receive only checks what is due. So a deadline that has become too
// early can stay, and in the usual case a command sets none.
func (c *Conn) arm() {
	for {
		set, now := c.group.limits.Load(), c.group.Now()
		var at int64
		if c.mayIdleOut(set) {
			at = c.readAt.Load() + int64(set.IdleTimeout)
		}
		if c.began != 0 && set.CommandTimeout > 0 {
			look := c.began + int64(set.CommandTimeout)
			if look <= now {
				look = now + int64(time.Second)
			}
			if at == 0 || look < at {
				at = look
			}
		}
		if c.unsure && (at == 0 || now+int64(endCheck) < at) {
			at = now + int64(endCheck)
		}
		c.deadline = at
		deadline := time.Time{}
		if at != 0 {
			deadline = c.group.start.Add(time.Duration(at))
		}
		_ = c.Conn.SetReadDeadline(deadline) // if the connection is closed, the next read says so
		if c.group.stopping.Load() || c.group.limits.Load() == set {
			return
		}
	}
}

// Wake wakes a waiting read, so that it checks the limits and Group.Stop again. Any goroutine may call it.
func (c *Conn) Wake() { _ = c.Conn.SetReadDeadline(time.Unix(1, 0)) }

// Write writes all of b, or queues it for a client that is still sending. Any goroutine may call it.
func (c *Conn) Write(b []byte) (total int, err error) {
	if len(b) == 0 {
		return 0, nil // redcon flushes after each batch, although everything is written already
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if len(b) >= shownWrite {
		defer c.unsent.Store(0)
	}
	for total < len(b) && err == nil {
		if rest := len(b) - total; rest >= shownWrite {
			c.unsent.Store(int64(rest))
		}
		var n int
		n, err = c.out.Write(b[total:min(len(b), total+writePiece)])
		total += n
		c.countWrite(n)
	}
	return total, err
}

// TryWrite writes as much of b as the socket takes at once. With TLS, and on other systems than Linux, that is nothing. Any goroutine may
// call it.
func (c *Conn) TryWrite(b []byte) (n int, err error) {
	if _, sniffs := c.Conn.(*sniffConn); sniffs || !c.writing.TryLock() {
		return 0, nil
	}
	defer c.writing.Unlock()
	n, err = c.sender.tryWrite(b)
	if n > 0 {
		c.countWrite(n)
	}
	return n, err
}

func (c *Conn) countWrite(bytes int) {
	c.writes.Add(1)
	c.bytesOut.Store(c.bytesOut.Load() + int64(bytes))
	if shared := c.sharedOut.Load(); shared != nil {
		shared.Add(int64(bytes))
	}
}

// finishWrites delivers the queued replies of a connection that ends.
func (c *Conn) finishWrites() {
	if c.sender.backlog.active() {
		c.finishing.Store(true)
		c.sender.finish()
	}
}

// cut closes the connection at a limit of its output. Any goroutine may call it.
func (c *Conn) cut(cause Cause, why string) {
	if !c.shut.started.Load() {
		c.RecordClose(cause, why)
	}
	c.Shutdown()
}
