package server

import (
	"time"

	"github.com/rondokv/rondo/internal/throttle"
	"github.com/rondokv/rondo/resp"
)

const (
	// throttlePoll is how often a delayed delete checks the disk.
	throttlePoll = 20 * time.Millisecond
	// throttlePolls limits the delay of one command, because writes from other nodes can renew it.
	throttlePolls = int(throttle.Longest / throttlePoll)
)

// throttled reports whether a command must wait for disk space. A command that adds data does not wait, because it is refused.
func (e *entry) throttled(o *Options) bool {
	return e.write && !e.cmd.Is(resp.DenyOOM) && o.DelaysDeletes != nil && o.DelaysDeletes()
}
