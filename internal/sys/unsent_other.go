//go:build !linux

package sys

import "net"

// LimitUnsent does nothing on this system.
func LimitUnsent(net.Conn, int) {}

// HasUnread returns false on this system.
func HasUnread(net.Conn) bool { return false }

// Offer writes one byte to a connection, and ignores a failure.
func Offer(c net.Conn, b byte) { _, _ = c.Write([]byte{b}) }
