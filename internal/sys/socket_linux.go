package sys

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

// Socket returns what reads and writes a plain TCP connection by Read and Write; any other connection as it is. Deadlines and Close of c
// apply. One goroutine at a time may read, and one write.
func Socket(c net.Conn) io.ReadWriter {
	raw := Raw(c)
	if raw == nil {
		return c
	}
	s := &socket{raw: raw}
	s.in.try, s.out.try = s.in.read, s.out.write
	return s
}

// Raw returns the raw socket of a plain TCP connection; nil for others, such as TLS.
func Raw(c net.Conn) syscall.RawConn {
	t, ok := c.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}

type socket struct {
	raw     syscall.RawConn
	in, out call
}

// call is a read or write under way. It belongs to the socket, so that it allocates nothing.
type call struct {
	try func(fd uintptr) (done bool)
	b   []byte
	n   int
	err error
}

func (s *socket) Read(b []byte) (int, error) {
	s.in.b = b
	return s.in.end(s.raw.Read(s.in.try))
}

func (s *socket) Write(b []byte) (int, error) {
	s.out.b = b
	return s.out.end(s.raw.Write(s.out.try))
}

func (c *call) read(fd uintptr) (done bool) {
	for c.n == 0 && len(c.b) > 0 && c.err == nil {
		n, err := Read(fd, c.b)
		if n == 0 {
			c.err = io.EOF
		}
		if c.waits("read", n, err) {
			return false
		}
	}
	return true
}

func (c *call) write(fd uintptr) (done bool) {
	for c.n < len(c.b) && c.err == nil {
		if n, err := Write(fd, c.b[c.n:]); c.waits("write", n, err) {
			return false
		}
	}
	return true
}

// waits takes the result of a system call, and reports whether the socket is not ready.
func (c *call) waits(op string, n int, err error) bool {
	switch {
	case err == nil:
		c.n += n
	case errors.Is(err, syscall.EAGAIN):
		return true
	case !errors.Is(err, syscall.EINTR):
		c.err = os.NewSyscallError(op, err)
	}
	return false
}

// end returns the result of the call; err is that of the poller.
func (c *call) end(err error) (int, error) {
	n := c.n
	if err == nil {
		err = c.err
	}
	c.b, c.n, c.err = nil, 0, nil
	return n, err
}
