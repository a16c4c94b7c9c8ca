//go:build !linux

package sys

import (
	"io"
	"net"
)

// Socket returns c.
func Socket(c net.Conn) io.ReadWriter { return c }
