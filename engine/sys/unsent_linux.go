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
