package conn

import (
	"errors"
	"io"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/quota"
)

// Conn is a client connection that redcon accepted, and the parser of what the client sends. It finds whole commands, checks them
// against the protocol and the limits, hands them over to be served, counts bytes and enforces timeouts.
//
// redcon's loop calls Read only once: Read serves the connection until it ends. So redcon's own parser is never used. It would
// look at every byte a second time, copy each command, and start again at the front of a long command after each read.
//
// Usually one read of the socket brings whole commands. They are found in the read buffer and copied together into one block of
// memory, which their arguments point into. If an unfinished command follows, it moves to buf and is completed there. A violation
// of the protocol is answered after the commands before it.
type Conn struct {
	net.Conn
	group   *Group
	handler Handler
	account *quota.Account // may be nil

	// The fields of the reading side belong to the connection's goroutine.
	first   []byte // buffer for reads while no unfinished command is in buf
	frame   resp.Framer
	lim     resp.Limits
	authed  bool   // the client has authenticated, so higher limits apply
	filled  bool   // the last read has filled its buffer
	buf     []byte // received bytes that were not served yet; a command begins at buf[0]
	pooled  *[]byte
	batch   [][][]byte // the commands being served, each a list of arguments
	ended   error      // why nothing more is read
	lingers bool       // see Linger

	in       input  // of the batch being served
	borrowed *input // from Group.inputs, for in; nil: in is new
	reusing  bool   // nothing refers to the arguments of the last batch

	readAt      atomic.Int64 // Group.Now at the last read
	began       int64        // when the unfinished command began; 0: there is none
	deadline    int64        // the read deadline that is set; 0: none
	unsure      bool         // the client may have closed its side with the last read, see drain
	serving     atomic.Bool  // the handler has a batch
	bytesIn     atomic.Int64
	bytesOut    atomic.Int64
	sharedOut   atomic.Pointer[atomic.Int64] // see CountSentIn; may be nil
	reads       atomic.Int64
	writes      atomic.Int64
	closeReason atomic.Pointer[string]
	shut        shutdown

	// For CLIENT LIST. They are updated only when a client holds much memory, so short commands and replies cost nothing.
	unserved, bufRoom atomic.Int64 // length and capacity of buf
	unsent            atomic.Int64 // bytes of the write under way

	writing   sync.Mutex
	out       io.Writer // sender, or TLS above it; under writing
	sender    sender
	finishing atomic.Bool // the connection only waits until the client has read its backlog
}

const (
	// ReadBufferSize is the size of the read buffer that redcon provides.
	ReadBufferSize = 4 << 10
	// shownWrite is the length from which CLIENT LIST shows a write under way.
	shownWrite = 16 << 10
	// writePiece is the most bytes of one write to the socket, so that Progress sees a long reply advance.
	writePiece = 512 << 10
	// readRoom is the size of a read once a command did not arrive whole with one read.
	readRoom = 16 << 10
	// MinRate is the least rate, in bytes a second, at which a command must arrive once it is older than the command timeout.
	MinRate = 1 << 10
	// keptCommands limits the list of commands that an idle connection keeps.
	keptCommands = 32
)

var (
	errLimit = errors.New("conn: closed at a limit")
	errPanic = errors.New("conn: closed after a panic")
)

// Read implements net.Conn for redcon. It serves the connection to its end, returns why it ended, and never returns any bytes. p is
// used as a read buffer; redcon's has 4096 bytes.
func (c *Conn) Read(p []byte) (n int, err error) {
	defer func() {
		if cause := recover(); cause != nil { // in redcon's loop a panic would end the process
			c.handler.Panicked(cause, debug.Stack())
			n, err = 0, errPanic
		}
		c.linger()
		c.finishWrites()
		c.shut.readEnded.Store(true)
	}()
	c.first = p
	c.begin()
	return 0, c.receive()
}

// SetAuthenticated chooses the request limits from the next batch on. Only the connection's goroutine calls it.
func (c *Conn) SetAuthenticated(yes bool) { c.authed = yes }

// Partial reports whether more input seems to follow the batch being served. Only the connection's goroutine calls it.
func (c *Conn) Partial() bool { return c.filled || len(c.buf) > 0 }

// begin prepares for the next command.
func (c *Conn) begin() {
	c.frame.Reset()
	c.lim = resp.RequestLimits(int(c.group.limits.Load().MaxBulk), c.authed)
}

// room returns the buffer for the next read.
func (c *Conn) room() []byte {
	if len(c.buf) == 0 {
		return c.first
	}
	return c.buf[len(c.buf):cap(c.buf)]
}

// took handles the n bytes that were read into room, and serves the commands that are now complete. An error ends the connection.
func (c *Conn) took(n int) error {
	if c.shut.started.Load() {
		return io.EOF // the connection was ended by Shutdown: what was read is not run
	}
	c.readAt.Store(c.group.Now())
	c.reads.Add(1)
	c.filled = n == len(c.room())
	c.bytesIn.Store(c.bytesIn.Load() + int64(n))
	if len(c.buf) > 0 {
		c.buf = c.buf[:len(c.buf)+n]
		if c.tooSlow() {
			return c.abort(SlowCommand, "unfinished command came in too slowly")
		}
		return c.complete()
	}
	end, _ := c.frame.Scan(c.first[:n], &c.lim)
	if end < n {
		c.keep(c.first[end:n])
	}
	if end > 0 {
		c.copyInput(c.first[:end])
		if err := c.hand(); err != nil {
			return err
		}
	} else {
		c.begin() // a violation is found again when buf is scanned from its front
	}
	return c.complete()
}

// complete serves the complete commands in buf.
func (c *Conn) complete() error {
	for len(c.buf) > 0 {
		end, v := c.frame.Scan(c.buf, &c.lim)
		switch {
		case end > 0:
			c.take(end)
			if err := c.hand(); err != nil {
				return err
			}
		case v == resp.Violation:
			return c.refuse(c.frame.Err())
		case v == resp.InlineCommand:
			if whole, err := c.line(); !whole {
				return err
			}
		case int64(len(c.buf))+c.indexBytes() > c.group.limits.Load().QueryBuffer:
			c.RecordClose(QueryLimit, "unfinished command over client-query-buffer-limit")
			return c.endWithError(errOverQueryBuffer)
		case !c.account.Allows(int64(max(len(c.buf), c.frame.Needed())) + c.indexBytes()):
			c.RecordClose(Evicted, "unfinished command over maxmemory-clients")
			return c.endWithError(errOverClientMemory)
		default:
			return c.unfinished()
		}
	}
	return nil
}

// unfinished makes room for more of the command at the front of buf, and sets its deadline.
func (c *Conn) unfinished() error {
	if c.began == 0 {
		c.began = c.readAt.Load()
	}
	c.showBuf()
	if cap(c.buf)-len(c.buf) < readRoom/4 {
		if err := c.grow(); err != nil {
			return err
		}
	}
	if due := c.began + int64(c.group.limits.Load().CommandTimeout); c.deadline == 0 || due < c.deadline {
		c.arm()
	}
	return nil
}

// line serves the inline or empty commands at the front of buf as one batch. whole is false if the first is not complete, or the
// connection ends.
func (c *Conn) line() (whole bool, err error) {
	if c.group.Ports != "" && c.bytesIn.Load() == int64(len(c.buf)) && string(c.buf) == resp.PortsQuestion {
		return false, c.endWith([]byte(c.group.Ports))
	}
	words, used, ok := resp.CutInline(c.buf)
	switch {
	case !ok:
		return false, c.refuse(resp.ErrProtoQuotes)
	case used == 0 && len(c.buf) > resp.MaxInline:
		return false, c.refuse(resp.ErrProtoInlineTooBig)
	case used == 0:
		return false, c.unfinished()
	}
	end := 0
	for ok && used > 0 {
		if len(words) > 0 {
			c.batch = append(c.batch, words)
		}
		if end += used; end == len(c.buf) || c.buf[end] == '*' {
			break
		}
		words, used, ok = resp.CutInline(c.buf[end:]) // a wrong line is found again once those before it are answered
	}
	c.drop(end)
	err = c.runBatch()
	c.account.Set(quota.Request, c.requestBytes())
	return err == nil, err
}

// runBatch serves the commands in batch, then empties it.
func (c *Conn) runBatch() error {
	outcome := Continue
	if len(c.batch) > 0 {
		c.serving.Store(true)
		outcome = c.handler.Serve(c.batch, c.readAt.Load())
		c.serving.Store(false)
	}
	c.reusing = outcome == Recycle
	clear(c.batch)
	c.batch = c.batch[:0]
	if cap(c.batch) > keptCommands {
		c.batch = nil
	}
	if outcome == Disconnect {
		c.ended = io.EOF // all replies that could be written are; redcon closes the connection
		return c.ended
	}
	c.begin()
	return nil
}

// take moves the first end bytes of buf to the input.
func (c *Conn) take(end int) {
	whole, rest := c.buf[:end:end], c.buf[end:]
	if c.pooled != nil { // commands may keep their bytes for ever, so these must not belong to the pool
		c.copyInput(whole)
		c.drop(end)
		return
	}
	c.in.bytes, c.buf, c.began = whole, nil, 0
	c.showServed()
	if len(rest) > 0 {
		c.keep(rest)
	}
}

// grow enlarges buf to at most twice the bytes that have arrived, whatever length the command declares. It may wait for memory.
func (c *Conn) grow() error {
	want := max(readRoom, c.frame.Needed()-len(c.buf))
	size := len(c.buf) + max(len(c.buf)/4, min(want, max(len(c.buf), readRoom)))
	if err := c.reserve(size); err != nil {
		return err
	}
	next := append(object.Room(size), c.buf...)
	c.release()
	c.buf = next
	c.showBuf()
	return nil
}

// refuse answers a violation of the protocol and ends the connection.
func (c *Conn) refuse(why resp.Error) error {
	c.group.Counters.Closed[ProtocolError].Add(1)
	return c.endWithError(why)
}

// endWith sends a last reply and ends the connection.
func (c *Conn) endWith(reply []byte) error {
	c.release()
	c.ended = io.EOF
	_, _ = c.Write(reply) // an error changes nothing: the connection closes anyway
	return c.ended
}

// abort ends the connection without an error reply, as Redis does at these limits.
func (c *Conn) abort(cause Cause, why string) error {
	c.RecordClose(cause, why)
	c.release()
	c.ended = errLimit
	return errLimit
}

// keep copies the bytes behind the last whole command to buf. If they fit, buf comes from the pool.
func (c *Conn) keep(tail []byte) {
	c.release()
	if len(tail) > readRoom {
		c.buf = append(make([]byte, 0, len(tail)+readRoom), tail...)
		return
	}
	if c.pooled, _ = c.group.readBuffers.Get().(*[]byte); c.pooled == nil {
		c.pooled = new(make([]byte, 0, readRoom))
	}
	c.buf = append((*c.pooled)[:0], tail...)
}

// drop removes the first n bytes of buf.
func (c *Conn) drop(n int) {
	if n == len(c.buf) {
		c.release()
	} else {
		c.buf = c.buf[:copy(c.buf, c.buf[n:])]
	}
	c.began = 0
}

// release removes buf, and returns it to the pool if it came from there.
func (c *Conn) release() {
	if c.pooled != nil {
		c.group.readBuffers.Put(c.pooled)
		c.pooled = nil
	}
	c.buf = nil
	c.showServed()
}

// showBuf updates what CLIENT LIST shows of buf.
func (c *Conn) showBuf() {
	c.unserved.Store(int64(len(c.buf)))
	c.bufRoom.Store(int64(cap(c.buf)))
}

// showServed tells CLIENT LIST that buf is empty.
func (c *Conn) showServed() {
	if c.unserved.Load() != 0 {
		c.unserved.Store(0)
		c.bufRoom.Store(0)
	}
}

// SocketPath returns the path of the Unix socket that the client has connected to; empty for TCP. Any goroutine may call it.
func (c *Conn) SocketPath() string {
	if u, ok := c.Conn.(*net.UnixConn); ok {
		return u.LocalAddr().String()
	}
	return ""
}

// Addresses returns both ends of the connection as CLIENT LIST shows them.
func (c *Conn) Addresses() (remote, local string) {
	if path := c.SocketPath(); path != "" {
		return path + ":0", path + ":0"
	}
	return c.RemoteAddr().String(), c.LocalAddr().String()
}

// Any goroutine may call the methods below.

// LastRead returns Group.Now at the last read, or at the accept before the first.
func (c *Conn) LastRead() int64 { return c.readAt.Load() }

// BytesIn returns the number of bytes received.
func (c *Conn) BytesIn() int64 { return c.bytesIn.Load() }

// BytesOut returns the number of bytes sent.
func (c *Conn) BytesOut() int64 { return c.bytesOut.Load() }

// CountSentIn makes the connection add the bytes that it sends from now on to a counter, in place of the former counter.
func (c *Conn) CountSentIn(counter *atomic.Int64) { c.sharedOut.Store(counter) }

// Reads returns the number of reads from the client.
func (c *Conn) Reads() int64 { return c.reads.Load() }

// Writes returns the number of writes to the client.
func (c *Conn) Writes() int64 { return c.writes.Load() }

// QueryBuffer returns the received bytes of an unfinished command, and the size of the buffer that holds them.
func (c *Conn) QueryBuffer() (used, size int64) {
	return c.unserved.Load(), max(c.bufRoom.Load(), ReadBufferSize)
}

// Unsent returns the remaining bytes of a long write that is under way, and of the queued replies.
func (c *Conn) Unsent() int64 { return c.unsent.Load() + c.sender.backlog.size() }

// RecordClose counts the connection as closed by the server, and keeps the reason for the log. The caller ends the connection.
func (c *Conn) RecordClose(cause Cause, why string) {
	c.group.Counters.ClosedBy(cause).Add(1)
	c.closeReason.Store(&why)
}

// CloseReason returns the reason of the last RecordClose; empty if there was none.
func (c *Conn) CloseReason() string {
	if why := c.closeReason.Load(); why != nil {
		return *why
	}
	return ""
}
