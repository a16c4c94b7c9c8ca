//go:build !linux

package conn

import (
	"net"
	"syscall"
	"time"
)

const endCheck = 100 * time.Millisecond

// rawSocket returns nil, because drain relies on what only Linux's poller guarantees.
func rawSocket(net.Conn) syscall.RawConn { return nil }

func (c *Conn) drain(syscall.RawConn) error { return nil }
