package server

import (
	"errors"
	"io"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// wire is a client connection that redcon accepted, and the parser of what the client sends. It finds whole commands, checks them
// against the protocol and the limits, hands them over to be served, counts bytes and enforces timeouts.
//
// redcon's loop calls Read only once: Read serves the connection until it ends. So redcon's own parser is never used. It would
// look at every byte a second time, copy each command, and start again at the front of a long command after each read.
//
// Usually one read of the socket brings whole commands. They are found in the read buffer and copied together into one block of
// memory, which their arguments point into. If an unfinished command follows, it moves to buf and is completed there. A violation
// of the protocol is answered after the commands before it.
type wire struct {
	net.Conn
	srv     *Server
	session *session
	// serve runs the commands of one read and answers them; leave ends the connection. The list of commands is valid until serve
	// returns, their arguments for ever, unless serve sets reusing.
	serve func(cmds [][][]byte) (leave bool)

	// The fields of the reading side belong to the connection's goroutine.
	first  []byte // buffer for reads while no unfinished command is in buf
	frame  resp.Framer
	lim    resp.Limits
	authed bool   // the client has authenticated, so higher limits apply
	buf    []byte // received bytes that were not served yet; a command begins at buf[0]
	pooled *[]byte
	batch  [][][]byte // the commands being served, each a list of arguments
	ended  error      // why nothing more is read

	in       input  // of the batch being served
	borrowed *input // from Server.inputs, for in; nil: in is new
	reusing  bool   // nothing refers to the arguments of the last batch

	readAt    int64 // srv.nanos at the last read
	began     int64 // when the unfinished command began; 0: there is none
	deadline  int64 // the read deadline that is set; 0: none
	unsure    bool  // the client may have closed its side with the last read, see drain
	bytesIn   atomic.Int64
	bytesOut  atomic.Int64
	cutReason atomic.Pointer[string]
	hung      hangup

	// For CLIENT LIST. They are updated only when a client holds much memory, so short commands and replies cost nothing.
	unserved, bufRoom atomic.Int64 // length and capacity of buf
	unsent            atomic.Int64 // bytes of the write under way

	writing       sync.Mutex
	out           io.Writer // under writing
	writeDeadline int64     // srv.nanos
}

const (
	// firstRoom is the size of the read buffer that redcon provides.
	firstRoom = 4 << 10
	// shownWrite is the length from which CLIENT LIST shows a write under way.
	shownWrite = 16 << 10
	// readRoom is the size of a read once a command did not arrive whole with one read.
	readRoom = 16 << 10
	// minRate is the least rate, in bytes a second, at which a command must arrive once it is older than the command timeout.
	minRate = 1 << 10
)

var errCut = errors.New("server: connection cut at a limit")

// Read implements net.Conn for redcon. It serves the session to its end, returns why it ended, and never returns any bytes. p is
// used as a read buffer; redcon's has 4096 bytes.
func (w *wire) Read(p []byte) (n int, err error) {
	defer func() {
		if cause := recover(); cause != nil { // in redcon's loop a panic would end the process
			w.srv.panicked(cause, debug.Stack())
			n, err = 0, errInternal
		}
		w.hung.read.Store(true)
	}()
	w.first = p
	w.begin()
	return 0, w.receive()
}

// begin prepares for the next command.
func (w *wire) begin() {
	w.frame.Reset()
	w.lim = resp.RequestLimits(int(w.srv.live.Load().MaxBulk), w.authed)
}

// room returns the buffer for the next read.
func (w *wire) room() []byte {
	if len(w.buf) == 0 {
		return w.first
	}
	// buf holds the beginning of a command. It grows as bytes arrive, to at most twice their number, whatever length the command
	// declares.
	want := max(readRoom, w.frame.Needed()-len(w.buf))
	if cap(w.buf)-len(w.buf) < min(want, readRoom/4) {
		w.grow(want)
	}
	return w.buf[len(w.buf):cap(w.buf)]
}

// took handles the n bytes that were read into room, and serves the commands that are now complete. An error ends the connection.
func (w *wire) took(n int) error {
	if w.hung.done.Load() {
		return io.EOF // the connection was ended by hangUp: what was read is not run
	}
	w.readAt = w.srv.nanos()
	w.session.lastUsed.Store(w.readAt)
	w.bytesIn.Store(w.bytesIn.Load() + int64(n))
	if len(w.buf) > 0 {
		w.buf = w.buf[:len(w.buf)+n]
		if w.tooSlow() {
			return w.cut(&w.srv.totals.cutSlow, "unfinished command came in too slowly")
		}
		return w.complete()
	}
	end, _ := w.frame.Scan(w.first[:n], &w.lim)
	if end < n {
		w.keep(w.first[end:n])
	}
	if end > 0 {
		w.copyInput(w.first[:end])
		if err := w.hand(); err != nil {
			return err
		}
	} else {
		w.begin() // a violation is found again when buf is scanned from its front
	}
	return w.complete()
}

// complete serves the complete commands in buf.
func (w *wire) complete() error {
	for len(w.buf) > 0 {
		end, v := w.frame.Scan(w.buf, &w.lim)
		switch {
		case end > 0:
			w.take(end)
			if err := w.hand(); err != nil {
				return err
			}
		case v == resp.Violation:
			return w.refuse(w.frame.Err())
		case v == resp.InlineCommand:
			if whole, err := w.line(); !whole {
				return err
			}
		case int64(len(w.buf)) > w.srv.live.Load().QueryBufferLimit:
			return w.cut(&w.srv.totals.cutQuery, "unfinished command over client-query-buffer-limit")
		default:
			w.unfinished()
			return nil
		}
	}
	return nil
}

// unfinished sets the deadline of the command at the front of buf.
func (w *wire) unfinished() {
	if w.began == 0 {
		w.began = w.readAt
	}
	w.showBuf()
	if due := w.began + int64(w.srv.live.Load().CommandTimeout); w.deadline == 0 || due < w.deadline {
		w.arm()
	}
}

// line serves the inline or empty commands at the front of buf as one batch. whole is false if the first is not complete, or the
// connection ends.
func (w *wire) line() (whole bool, err error) {
	words, used, ok := resp.CutInline(w.buf)
	switch {
	case !ok:
		return false, w.refuse(resp.ErrProtoQuotes)
	case used == 0 && len(w.buf) > resp.MaxInline:
		return false, w.refuse(resp.ErrProtoInlineTooBig)
	case used == 0:
		w.unfinished()
		return false, nil
	}
	end := 0
	for ok && used > 0 {
		if len(words) > 0 {
			w.batch = append(w.batch, words)
		}
		if end += used; end == len(w.buf) || w.buf[end] == '*' {
			break
		}
		words, used, ok = resp.CutInline(w.buf[end:]) // a wrong line is found again once those before it are answered
	}
	w.drop(end)
	err = w.runBatch()
	return err == nil, err
}

// runBatch serves the commands in batch, then empties it.
func (w *wire) runBatch() error {
	w.reusing = false
	leave := len(w.batch) > 0 && w.serve(w.batch)
	clear(w.batch)
	w.batch = w.batch[:0]
	if cap(w.batch) > keptSteps {
		w.batch = nil
	}
	if leave {
		w.ended = io.EOF // all replies that could be written are; redcon closes the connection
		return w.ended
	}
	w.begin()
	return nil
}

// take moves the first end bytes of buf to the input.
func (w *wire) take(end int) {
	whole, rest := w.buf[:end:end], w.buf[end:]
	if w.pooled != nil { // commands may keep their bytes for ever, so these must not belong to the pool
		w.copyInput(whole)
		w.drop(end)
		return
	}
	w.in.bytes, w.buf, w.began = whole, nil, 0
	w.showServed()
	if len(rest) > 0 {
		w.keep(rest)
	}
}

func (w *wire) grow(want int) {
	size := len(w.buf) + max(len(w.buf)/4, min(want, max(len(w.buf), readRoom)))
	next := append(object.Room(size), w.buf...)
	w.release()
	w.buf = next
	w.showBuf()
}

// refuse answers a violation of the protocol and ends the connection.
func (w *wire) refuse(why resp.Error) error {
	w.srv.totals.cutProtocol.Add(1)
	w.release()
	w.ended = io.EOF
	_, _ = w.Write(why.Value().AppendTo(nil, 2)) // an error changes nothing: the connection closes anyway
	return w.ended
}

// cut ends the connection without an error reply, as Redis does at these limits.
func (w *wire) cut(counter *atomic.Int64, why string) error {
	counter.Add(1)
	w.cutReason.Store(&why)
	w.release()
	w.ended = errCut
	return errCut
}

// keep copies the bytes behind the last whole command to buf.
func (w *wire) keep(tail []byte) {
	w.takePooled()
	if cap(w.buf) < len(tail) {
		w.release()
		w.buf = make([]byte, 0, len(tail)+readRoom)
	}
	w.buf = append(w.buf[:0], tail...)
}

// drop removes the first n bytes of buf.
func (w *wire) drop(n int) {
	if n == len(w.buf) {
		w.release()
	} else {
		w.buf = w.buf[:copy(w.buf, w.buf[n:])]
	}
	w.began = 0
}

// takePooled makes buf an empty buffer of readRoom bytes from the pool.
func (w *wire) takePooled() {
	w.release()
	b, ok := w.srv.readBuffers.Get().(*[]byte)
	if !ok {
		room := make([]byte, 0, readRoom)
		b = &room
	}
	w.pooled, w.buf = b, (*b)[:0]
}

// release removes buf, and returns it to the pool if it came from there.
func (w *wire) release() {
	if w.pooled != nil {
		w.srv.readBuffers.Put(w.pooled)
		w.pooled = nil
	}
	w.buf = nil
	w.showServed()
}

// showBuf updates what CLIENT LIST shows of buf.
func (w *wire) showBuf() {
	w.unserved.Store(int64(len(w.buf)))
	w.bufRoom.Store(int64(cap(w.buf)))
}

// showServed tells CLIENT LIST that buf is empty.
func (w *wire) showServed() {
	if w.unserved.Load() != 0 {
		w.unserved.Store(0)
		w.bufRoom.Store(0)
	}
}
