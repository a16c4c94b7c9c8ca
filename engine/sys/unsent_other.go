//go:build !linux

package sys

import "net"

// LimitUnsent does nothing on this system.
func LimitUnsent(net.Conn, int) {}

// HasUnread returns false on this system.
func HasUnread(net.Conn) bool { return false }
