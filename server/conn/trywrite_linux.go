package conn

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/rondokv/rondo/engine/sys"
)

// tryWriter is the state of TryWrite. It is kept, so that a write allocates nothing.
type tryWriter struct {
	socket syscall.RawConn // nil: the connection has no plain socket
	b      []byte
	n      int
	err    error
	fn     func(fd uintptr) bool
}

func newTryWriter(c net.Conn) *tryWriter {
	a := &tryWriter{socket: rawSocket(c)}
	a.fn = func(fd uintptr) bool {
		for {
			a.n, a.err = sys.Write(fd, a.b)
			if !errors.Is(a.err, syscall.EINTR) {
				return true // also with EAGAIN: RawConn.Write must not wait
			}
		}
	}
	return a
}

// TryWrite writes as much of b as the socket takes at once. A connection with TLS takes nothing this way. Any goroutine may call it.
func (c *Conn) TryWrite(b []byte) (n int, err error) {
	if !c.writing.TryLock() {
		return 0, nil
	}
	defer c.writing.Unlock()
	if c.try == nil {
		c.try = newTryWriter(c.Conn)
	}
	a := c.try
	if a.socket == nil {
		return 0, nil
	}
	a.b, a.n, a.err = b, 0, nil
	err = a.socket.Write(a.fn)
	if errors.Is(err, os.ErrDeadlineExceeded) { // of an earlier write; nothing was written
		c.armWrite(max(int64(c.group.limits.Load().WriteTimeout), int64(time.Second)))
		err = a.socket.Write(a.fn)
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
	c.writes.Add(1)
	c.bytesOut.Store(c.bytesOut.Load() + int64(a.n))
	return a.n, nil
}
