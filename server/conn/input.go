package conn

import (
	"io"
	"slices"
	"unsafe"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/quota"
)

// input is the memory of one batch: the bytes of its commands, and their arguments, which point into them.
//
// A command may keep its arguments for ever, so an input is left to the garbage collector. The exception is a batch in which every
// command is known to keep nothing. Its input is used again, which saves most of what a SET allocates.
type input struct {
	bytes []byte
	args  [][]byte
}

// copyInput makes a copy of b the input of the next batch. It borrows one only if it is likely to come back.
func (c *Conn) copyInput(b []byte) {
	if c.reusing {
		if c.borrowed, _ = c.group.inputs.Get().(*input); c.borrowed == nil {
			c.borrowed = new(input)
		}
		c.in = *c.borrowed
	}
	c.in.bytes = append(c.in.bytes[:0], b...)
}

// hand serves the input, which holds whole commands that scan has checked.
func (c *Conn) hand() error {
	args := slices.Grow(c.in.args[:0], c.frame.Args())
	for b := c.in.bytes; len(b) > 0; {
		from := len(args)
		args, b = resp.SplitArgs(args, b)
		c.batch = append(c.batch, args[from:len(args):len(args)])
	}
	c.in.args = args
	c.account.Set(quota.Request, c.requestBytes())
	err := c.runBatch()
	if c.reusing && c.borrowed != nil {
		*c.borrowed = c.in
		c.group.inputs.Put(c.borrowed)
	}
	c.in, c.borrowed = input{}, nil
	c.account.Set(quota.Request, c.requestBytes())
	return err
}

// The methods below charge a connection's requests to its account, and tell a stalled client from a busy server.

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

// indexBytes returns the memory that hand will need to point to the arguments that have arrived of the unfinished command. For short
// arguments, that is several times their bytes.
func (c *Conn) indexBytes() int64 { return int64(c.frame.Arrived()) * int64(unsafe.Sizeof(c.in.bytes)) }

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
