package conn

import (
	"errors"
	"net"
	"os"
	"syscall"

	"github.com/rondokv/rondo/internal/sys"
)

// quickWriter writes without waiting. It keeps the state of a call, so that a write allocates nothing.
type quickWriter struct {
	socket syscall.RawConn // nil: the connection has no plain socket
	b      []byte
	n      int
	err    error
	fn     func(fd uintptr) bool
}

func (w *quickWriter) open(c net.Conn) {
	w.socket = rawSocket(c)
	w.fn = func(fd uintptr) bool {
		for {
			w.n, w.err = sys.Write(fd, w.b)
			if w.err == nil || !errors.Is(w.err, syscall.EINTR) {
				return true // also with EAGAIN: RawConn.Write must not wait
			}
		}
	}
}

// write writes as much of b as the socket takes at once. REQUIRES: the socket has no write deadline.
func (w *quickWriter) write(b []byte) (int, error) {
	if w.socket == nil {
		return 0, nil
	}
	w.b = b
	err := w.socket.Write(w.fn)
	w.b = nil
	switch {
	case err != nil:
		return 0, err
	case w.err == nil:
		return w.n, nil
	case errors.Is(w.err, syscall.EAGAIN):
		return 0, nil
	}
	return 0, os.NewSyscallError("write", w.err)
}
