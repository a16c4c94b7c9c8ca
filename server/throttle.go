package server

import (
	"time"

	"github.com/rondokv/rondo/resp"
)

// throttlePoll is how often a delayed delete checks the disk.
const throttlePoll = 20 * time.Millisecond

// throttled reports whether a command must wait for disk space. A command that adds data does not wait, because it is refused.
func (s *session) throttled(e *entry) bool {
	return e.write && !e.cmd.Is(resp.DenyOOM) && s.srv.opt.DelaysDeletes != nil && s.srv.opt.DelaysDeletes()
}
