package conn

import (
	"net"

	"golang.org/x/sys/unix"
)

func socketClosed(c net.Conn) (gone bool) {
	raw := rawSocket(c)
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

func (c *Conn) socketState() (s socketState) {
	raw := rawSocket(c.plain())
	if raw == nil {
		return s
	}
	_ = raw.Control(func(fd uintptr) { // it fails if the socket is closed already
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN | unix.POLLOUT}}
		if _, err := unix.Poll(fds, 0); err == nil {
			s.readable, s.writable = fds[0].Revents&unix.POLLIN != 0, fds[0].Revents&unix.POLLOUT != 0
		}
		if n, err := unix.IoctlGetInt(int(fd), unix.SIOCOUTQ); err == nil {
			s.unsent = int64(n)
		}
	})
	return s
}

// unreadInput returns how many received bytes wait in the kernel.
func unreadInput(c net.Conn) (bytes int, known bool) {
	if raw := rawSocket(c); raw != nil {
		_ = raw.Control(func(fd uintptr) { // it fails if the socket is closed already
			n, err := unix.IoctlGetInt(int(fd), unix.SIOCINQ)
			bytes, known = n, err == nil
		})
	}
	return bytes, known
}
