package script

import (
	"fmt"
	"time"

	process "github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/lua"
)

// Limits are what one script may take.
type Limits struct {
	Time   time.Duration
	Memory int64 // bytes of its values, its pending writes and messages, and its reply
}

// DefaultLimits are those of a server without settings.
func DefaultLimits() Limits { return Limits{Time: 5 * time.Second, Memory: 64 << 20} }

// loadTimeout is how long FUNCTION LOAD lets the code of a library run, as in Redis.
const loadTimeout = 500 * time.Millisecond

const errLoadTimeout resp.Error = registerFailed + "ERR FUNCTION LOAD timeout"

// longestInBatch is how long a script may run in a batch, whose other members can cause further evaluations.
const longestInBatch = 100 * time.Millisecond

// longestCopy is the same for a rehearsed copy. It outlasts a pause of the process, and leaves a forwarded script the time to start.
const longestCopy = 300 * time.Millisecond

// A script asks for all cores after this time and so many polls. The time alone would also count a short script whose thread had to wait.
const longestOnOneCore, pollsOnOneCore = time.Millisecond, 16

// budget holds the limits of one run. It implements command.Limiter.
type budget struct {
	engine  *Engine
	limits  Limits
	timeout time.Duration // of FUNCTION LOAD; 0 in any other run
	began   int64
	kills   int64
	polls   int

	caller *command.Caller // nil for the load of a library
}

func newBudget(e *Engine, timeout time.Duration) budget {
	return budget{engine: e, limits: *e.limits.Load(), timeout: timeout, began: e.opt.Now(), kills: e.kills.Load()}
}

// Stopped implements command.Limiter.
func (b *budget) Stopped() resp.Error {
	if b.engine.kills.Load() != b.kills {
		return command.ErrKilled
	}
	took, limit := b.measure(), b.limits.Time
	switch {
	case b.timeout > 0 && took > min(limit, b.timeout):
		return errLoadTimeout
	case took > limit:
		return resp.Error(fmt.Sprintf("ERR the script ran longer than %s and was ended, nothing was written; the setting busy-reply-threshold allows more", limit))
	case took > longestInBatch && b.caller != nil && (took > longestCopy || !b.caller.IsCopy()):
		b.caller.LeaveBatch()
	}
	return ""
}

// killable is false for a copy. SCRIPT KILL must not report success then, since the script itself has yet to run.
func (b *budget) killable() bool { return b.caller == nil || !b.caller.IsCopy() }

// measure returns the time of the run so far, and reports it to the caller.
func (b *budget) measure() time.Duration {
	took := b.engine.opt.Now() - b.began
	if b.caller != nil {
		b.caller.Took(took)
	}
	return time.Duration(took)
}

// clock is os.clock. It starts at the engine's uptime, and counts the seconds that the script runs.
// REQUIRES: b.caller is set. The code of a library cannot see os while it is loaded.
func (b *budget) clock(s *lua.State) int {
	now := b.engine.opt.Now()
	reading := b.caller.Clock().Read(time.Duration(now), time.Duration(now-b.began))
	return s.Return(lua.Number(float64(reading.Microseconds()) / 1e6))
}

// end reports the rest of the run: a transaction may have many scripts that are too short for the interpreter to poll.
func (b *budget) end() {
	if b.caller != nil {
		b.measure()
		b.caller = nil
	}
}

// Wait implements command.Limiter.
func (b *budget) Wait(wait func()) {
	from := b.engine.opt.Now()
	wait()
	waited := b.engine.opt.Now() - from
	b.began += waited
	if b.caller != nil {
		b.caller.Waited(waited)
	}
}

// poll is Stopped for the interpreter.
func (b *budget) poll() error {
	if bad := b.Stopped(); bad != "" {
		return bad
	}
	b.polls++
	if b.polls%pollsOnOneCore == 0 && time.Duration(b.engine.opt.Now()-b.began) > longestOnOneCore {
		process.UseAllCores()
	}
	return nil
}

// MaxMemory implements command.Limiter.
func (b *budget) MaxMemory() int { return int(b.limits.Memory) }

// TooLarge implements command.Limiter.
func (b *budget) TooLarge() resp.Error {
	const text = "ERR the script took more than %d MB of memory and was ended, nothing was written; the setting script-max-memory allows more"
	return resp.Error(fmt.Sprintf(text, b.limits.Memory>>20))
}
