//go:build !linux

package conn

type tryWriter struct{}

// TryWrite writes as much of b as the socket takes at once. On this system that is nothing, so the caller must use Write.
func (*Conn) TryWrite([]byte) (int, error) { return 0, nil }
