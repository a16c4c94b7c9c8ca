package sys

import (
	"net"

	"golang.org/x/sys/unix"
)

// LimitUnsent lets writes to a TCP connection wait while the kernel has about n bytes that it has not sent yet. Bytes in flight are not limited.
func LimitUnsent(c net.Conn, n int) {
	if raw := Raw(c); raw != nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) }) // it works without
	}
}

// HasUnread reports whether the kernel holds bytes of a TCP connection that no read has taken yet. It does not wait for a read under way.
func HasUnread(c net.Conn) bool {
	unread := 0
	if raw := Raw(c); raw != nil {
		_ = raw.Control(func(fd uintptr) { unread, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) }) // a closed connection has none
	}
	return unread > 0
}

// Offer writes one byte to a connection, and ignores a failure. On a TCP connection it waits neither for space nor for another write.
func Offer(c net.Conn, b byte) {
	raw := Raw(c)
	if raw == nil {
		_, _ = c.Write([]byte{b})
		return
	}
	_ = raw.Control(func(fd uintptr) { _ = unix.Send(int(fd), []byte{b}, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL) })
}
