package conn

import (
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/quota"
)

const (
	errOverQueryBuffer  resp.Error = "ERR the command is larger than client-query-buffer-limit, so the connection is closed; split the command"
	errOverClientMemory resp.Error = "ERR the command is larger than the memory for clients (maxmemory-clients), so the connection is closed; " +
		"split the command"
)

const (
	// lingerSilence is the pause after which a refused client is taken to have sent everything.
	lingerSilence = time.Second
	// lingerTime ends a refused client that never stops sending.
	lingerTime = 30 * time.Second
)

// endWithError sends an error as the last reply, and ends the connection.
func (c *Conn) endWithError(why resp.Error) error {
	c.Linger()
	return c.endWith(why.Value().AppendTo(nil, 2))
}

// Linger makes the connection discard the client's remaining input before it closes. Most clients send a whole command or pipeline
// before they read. If the socket closed under them, they would report a reset and never see the last reply.
// Only the connection's goroutine calls it.
func (c *Conn) Linger() { c.lingers = true }

// linger discards input until the client closes its side, is silent or has used up lingerTime.
func (c *Conn) linger() {
	if !c.lingers {
		return
	}
	c.account.Set(quota.Request, 0)
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok && !c.sender.backlog.active() {
		_ = half.CloseWrite() // if it fails, so does the next read
	}
	for end := c.group.Now() + int64(lingerTime); c.group.Now() < end; {
		// The deadline comes first, so that it cannot replace that of a later Group.Stop or Shutdown.
		_ = c.plain().SetReadDeadline(time.Now().Add(lingerSilence))
		if c.group.stopping.Load() || c.shut.started.Load() {
			return
		}
		if _, err := c.plain().Read(c.first); err != nil {
			return
		}
	}
}
