//go:build !linux

package conn

import "net"

// quickWriter writes without waiting. On this system it writes nothing.
type quickWriter struct{}

func (*quickWriter) open(net.Conn) {}

func (*quickWriter) write([]byte) (int, error) { return 0, nil }
