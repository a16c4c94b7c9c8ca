package conn

import "golang.org/x/sys/unix"

// PeerClosed reports whether the client has closed its side of the connection, although more of what it has sent may be unread.
func (c *Conn) PeerClosed() (gone bool) {
	raw := rawSocket(c.plain())
	if raw == nil {
		return false
	}
	err := raw.Control(func(fd uintptr) {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, err := unix.Poll(fds, 0)
		gone = err == nil && n > 0
	})
	return gone || err != nil
}
