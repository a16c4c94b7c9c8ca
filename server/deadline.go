package server

import (
	"errors"
	"io"
	"os"
	"time"
)

// This file reads from and writes to the socket, and enforces timeouts.

// receive reads and serves commands until the connection ends, and returns why it ended.
func (w *wire) receive() error {
	socket := rawSocket(w.Conn)
	for {
		if w.srv.closing.Load() {
			return io.EOF
		}
		w.armIdle()
		var err error
		if socket != nil {
			err = w.drain(socket)
		} else {
			err = w.readOnce()
		}
		switch {
		case w.ended != nil:
			return w.ended
		case err == nil:
			continue
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		}
		w.unsure = false // the loop reads next, which would show the end of the stream
		if err := w.overdue(); err != nil {
			return err
		}
		w.arm()
	}
}

// readOnce reads from a connection without a raw socket, such as one with TLS.
func (w *wire) readOnce() error {
	n, err := w.Conn.Read(w.room())
	if n > 0 {
		return w.took(n)
	}
	return err
}

// armIdle sets a read deadline if the connection needs one and has none.
func (w *wire) armIdle() {
	if w.deadline == 0 && w.srv.live.Load().IdleTimeout > 0 {
		w.arm()
	}
}

// overdue returns why the connection must end; nil if the read deadline that has passed was outdated, or was set by poke to wake
// the reader.
func (w *wire) overdue() error {
	if w.session.needsBox.Load() {
		w.session.outbox()
	}
	set, now := w.srv.live.Load(), w.srv.nanos()
	if w.srv.closing.Load() || w.hung.done.Load() {
		return io.EOF
	}
	if w.mayIdleOut(set) && now-w.readAt >= int64(set.IdleTimeout) {
		return w.cut(&w.srv.totals.cutIdle, "idle")
	}
	if w.tooSlow() {
		return w.cut(&w.srv.totals.cutSlow, "unfinished command came in too slowly")
	}
	return nil
}

// mayIdleOut reports whether the connection ends when the client is silent for long. A client that has sent MONITOR or subscribed to something
// only listens.
func (w *wire) mayIdleOut(set *Settings) bool {
	return set.IdleTimeout > 0 && w.session.feed == nil && !w.session.listening()
}

// tooSlow reports whether the unfinished command is older than the command timeout and has arrived at less than minRate.
func (w *wire) tooSlow() bool {
	timeout := int64(w.srv.live.Load().CommandTimeout)
	if w.began == 0 || timeout <= 0 {
		return false
	}
	age := w.srv.nanos() - w.began
	return age >= timeout && int64(len(w.buf)) < age*minRate/int64(time.Second)
}

// arm sets the next read deadline. When a deadline passes, receive only checks what is due. So a deadline that has become too
// early can stay, and in the usual case a command sets none.
func (w *wire) arm() {
	for {
		set, now := w.srv.live.Load(), w.srv.nanos()
		var at int64
		if w.mayIdleOut(set) {
			at = max(w.readAt, w.session.created) + int64(set.IdleTimeout)
		}
		if w.began != 0 && set.CommandTimeout > 0 {
			look := w.began + int64(set.CommandTimeout)
			if look <= now {
				look = now + int64(time.Second)
			}
			if at == 0 || look < at {
				at = look
			}
		}
		if w.unsure && (at == 0 || now+int64(endCheck) < at) {
			at = now + int64(endCheck)
		}
		w.deadline = at
		deadline := time.Time{}
		if at != 0 {
			deadline = w.srv.start.Add(time.Duration(at))
		}
		_ = w.Conn.SetReadDeadline(deadline) // if the connection is closed, the next read says so
		if w.srv.closing.Load() || w.srv.live.Load() == set {
			return
		}
	}
}

// poke wakes a waiting read, so that it checks the settings and Shutdown again. Any goroutine may call it.
func (w *wire) poke() { _ = w.Conn.SetReadDeadline(time.Unix(1, 0)) }

// Write writes all of b. It fails if the client takes no byte for the write timeout. Any goroutine may call it.
func (w *wire) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil // redcon flushes after each batch, although everything is written already
	}
	w.writing.Lock()
	defer w.writing.Unlock()
	if len(b) >= shownWrite {
		w.unsent.Store(int64(len(b)))
		defer w.unsent.Store(0)
	}
	timeout := int64(w.srv.live.Load().WriteTimeout)
	fresh := false // the deadline was set during this call
	if timeout > 0 && w.session.lastUsed.Load()+timeout/2 > w.writeDeadline {
		w.armWrite(timeout)
		fresh = true
	}
	total := 0
	for {
		n, err := w.out.Write(b)
		total += n
		w.bytesOut.Store(w.bytesOut.Load() + int64(n))
		if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) {
			return total, err
		}
		if n == 0 && fresh {
			w.srv.totals.cutUnread.Add(1)
			why := "did not read its replies"
			w.cutReason.Store(&why)
			return total, errCut
		}
		b = b[n:]
		if len(b) >= shownWrite {
			w.unsent.Store(int64(len(b)))
		}
		w.armWrite(timeout)
		fresh = true
	}
}

func (w *wire) armWrite(timeout int64) {
	w.writeDeadline = w.srv.nanos() + timeout
	_ = w.Conn.SetWriteDeadline(w.srv.start.Add(time.Duration(w.writeDeadline)))
}
