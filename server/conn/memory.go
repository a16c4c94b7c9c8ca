package conn

import (
	"io"
	"unsafe"

	"github.com/rondokv/rondo/server/internal/quota"
)

// This file charges a connection's requests to its account, and tells a stalled client from a busy server.

// SetAccount makes the connection count its requests, and stop reading while they do not fit. Call it before Read.
func (c *Conn) SetAccount(a *quota.Account) { c.account, c.sender.backlog.account = a, a }

// requestBytes returns the memory of the received commands, without the buffers of fixed size.
func (c *Conn) requestBytes() int64 {
	n := cap(c.in.bytes) + cap(c.in.args)*int(unsafe.Sizeof(c.in.bytes))
	if c.pooled == nil {
		n += cap(c.buf)
	}
	return int64(n)
}

// reserve waits until buf may have this size. It returns an error if the connection ends first.
func (c *Conn) reserve(size int) error {
	if c.account.TryReserve(quota.Request, int64(size)) {
		return nil
	}
	since := c.group.Now()
	if !c.account.Reserve(quota.Request, int64(size)) {
		c.ended = io.EOF
		return c.ended
	}
	if c.began != 0 {
		c.began += c.group.Now() - since // the command timeout is for slow clients
	}
	return nil
}

// Progress returns about how many bytes the client has sent and received. awaited reports whether the connection can continue only
// when the client reads or sends. Any goroutine may call it.
func (c *Conn) Progress() (bytes int64, awaited bool) {
	bytes = c.bytesIn.Load() + c.bytesOut.Load() - c.sender.backlog.size()
	idle, state := !c.serving.Load(), c.socketState()
	if c.finishing.Load() || !c.writing.TryLock() {
		return bytes - state.unsent, !state.writable
	}
	c.writing.Unlock()
	return bytes - state.unsent, idle && !state.readable
}

// socketState is what the kernel knows of a connection. It is zero where the kernel cannot be asked.
type socketState struct {
	readable, writable bool
	unsent             int64 // bytes that were written, and that the client has not acknowledged
}
