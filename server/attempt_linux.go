package server

import (
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/rondokv/rondo/engine/sys"
)

// attempt is one write that does not wait. It belongs to an outbox, so that a write allocates nothing.
type attempt struct {
	b   []byte
	n   int
	err error
	fn  func(fd uintptr) bool
}

func (a *attempt) init() {
	a.fn = func(fd uintptr) bool {
		for {
			a.n, a.err = sys.Write(fd, a.b)
			if !errors.Is(a.err, syscall.EINTR) {
				return true // also with EAGAIN: RawConn.Write must not wait
			}
		}
	}
}

// write writes as much of b as the socket takes at once. A connection with TLS takes nothing this way. REQUIRES: the caller has the turn.
func (a *attempt) write(o *outbox, b []byte) (n int, err error) {
	w := o.s.wire
	if o.socket == nil || !w.writing.TryLock() {
		return 0, nil
	}
	defer w.writing.Unlock()
	a.b, a.n, a.err = b, 0, nil
	err = o.socket.Write(a.fn)
	if errors.Is(err, os.ErrDeadlineExceeded) { // of an earlier write; nothing was written
		w.armWrite(max(int64(w.srv.live.Load().WriteTimeout), int64(time.Second)))
		err = o.socket.Write(a.fn)
	}
	a.b = nil
	switch {
	case err != nil:
		return 0, err
	case errors.Is(a.err, syscall.EAGAIN):
		return 0, nil
	case a.err != nil:
		return 0, os.NewSyscallError("write", a.err)
	}
	w.bytesOut.Store(w.bytesOut.Load() + int64(a.n))
	return a.n, nil
}
