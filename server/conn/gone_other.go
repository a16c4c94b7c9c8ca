//go:build !linux

package conn

import "net"

func socketClosed(net.Conn) bool { return false }

func (c *Conn) socketState() socketState { return socketState{} }

func unreadInput(net.Conn) (bytes int, known bool) { return 0, false }
