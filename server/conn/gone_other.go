//go:build !linux

package conn

import "net"

// PeerClosed reports whether the client has closed its side of the connection. Here that shows only when the reply cannot be sent.
func (c *Conn) PeerClosed() bool { return false }

func (c *Conn) socketState() socketState { return socketState{} }

func unreadInput(net.Conn) (bytes int, known bool) { return 0, false }
