package conn

import "net"

// SocketPath returns the path of the Unix socket that the client has connected to; empty for TCP. Any goroutine may call it.
func (c *Conn) SocketPath() string {
	if u, ok := c.Conn.(*net.UnixConn); ok {
		return u.LocalAddr().String()
	}
	return ""
}

// Addresses returns both ends of the connection as CLIENT LIST shows them.
func (c *Conn) Addresses() (remote, local string) {
	if path := c.SocketPath(); path != "" {
		return path + ":0", path + ":0"
	}
	return c.RemoteAddr().String(), c.LocalAddr().String()
}
