package conn

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/rondokv/rondo/internal/sys"
)

// endCheck is the time after which a socket is read again if the last read may have missed the end of the stream.
const endCheck = 100 * time.Millisecond

// rawSocket returns the raw socket of a plain TCP or Unix connection; nil for others, such as TLS.
func rawSocket(c net.Conn) syscall.RawConn {
	if u, ok := c.(*net.UnixConn); ok {
		raw, _ := u.SyscallConn() // nil after an error
		return raw
	}
	return sys.Raw(c)
}

// drain reads and serves whenever the socket is readable, until the connection ends or its read deadline passes.
//
// net.Conn reads until the kernel has nothing more, and only then waits. That makes two system calls for a single request. drain
// makes one. The poller is edge-triggered (EPOLLET): it reports each arrival of bytes once. A read that did not fill its buffer has
// emptied the socket, so it is safe to wait at once (epoll(7), "Do I need to continuously read/write a file descriptor until EAGAIN").
// This holds only within one call of RawConn.Read, which remembers edges between the calls of its function. So the commands are
// served inside that function.
//
// There is one exception. If the end of the stream arrives together with the last bytes, as when a client sends its commands and
// closes its side, no further edge reports it. So endCheck after such a read the socket is read again.
func (c *Conn) drain(socket syscall.RawConn) error {
	return socket.Read(func(fd uintptr) (done bool) {
		for {
			room := c.room()
			n, err := sys.Read(fd, room)
			switch {
			case n > 0:
				c.ended = c.took(n)
			case n == 0:
				c.ended = io.EOF
			case errors.Is(err, syscall.EINTR):
				continue
			case errors.Is(err, syscall.EAGAIN):
				return c.stay()
			default:
				c.ended = os.NewSyscallError("read", err)
			}
			if c.ended != nil {
				return true
			}
			if n < len(room) {
				if !c.unsure {
					c.unsure = true
					c.arm()
				}
				return c.stay()
			}
			if c.group.stopping.Load() {
				return true
			}
		}
	})
}

// stay prepares for waiting; leave means not to wait. It cannot miss a Group.Stop. The server first sets stopping, then makes
// deadlines pass, while stay first sets the deadline, then checks stopping. So one of the two sees the other.
func (c *Conn) stay() (leave bool) {
	c.armIdle()
	return c.group.stopping.Load()
}
