package script

import (
	"slices"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// flagNames are the flags that a script or function may have, in the order in which Redis lists them.
var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// mode is what the flags of a script or function, and the command that runs it, say about a run.
type mode struct {
	declared bool // it is a function, or a script that begins with #!lua
	readOnly bool
	allowOOM bool
}

func declaredMode(flags []string) mode {
	return mode{declared: true, readOnly: slices.Contains(flags, "no-writes"), allowOOM: slices.Contains(flags, "allow-oom")}
}

// SetFull tells the engine how to learn that the node is over maxmemory. Any goroutine may call full.
func (e *Engine) SetFull(full func() bool) { e.full.Store(&full) }

// admit applies maxmemory to the start of a script. One with declared flags that may write is refused here or not at all. Any other script is
// refused at a command that needs memory, unless a write command came before.
func (e *Engine) admit(c *command.Caller, m mode) resp.Error {
	if !m.declared || m.readOnly {
		return ""
	}
	if full := e.full.Load(); !m.allowOOM && full != nil && (*full)() {
		if bad := c.RefuseOverLimit(); bad != "" {
			return bad
		}
	}
	c.Admit()
	return ""
}
