package script

import (
	"fmt"
	"time"

	"github.com/rondokv/rondo/resp"
)

// Limits are what one script may take.
type Limits struct {
	Time   time.Duration
	Memory int64 // bytes of its values, its pending writes and messages, and its reply
	// Wait is how long an operation may take in a cluster; 0 means no limit. A script gets half of it, since it runs twice there.
	Wait time.Duration
}

// DefaultLimits are those of a server without settings.
func DefaultLimits() Limits { return Limits{Time: 5 * time.Second, Memory: 64 << 20} }

// loadTimeout is how long FUNCTION LOAD lets the code of a library run, as in Redis.
const loadTimeout = 500 * time.Millisecond

const (
	errKilled      resp.Error = "ERR Error running script: Script killed by user with SCRIPT KILL. Nothing was written"
	errLoadTimeout resp.Error = registerFailed + "ERR FUNCTION LOAD timeout"
)

// budget holds the limits of one run. It implements command.Limiter.
type budget struct {
	engine  *Engine
	limits  Limits
	timeout time.Duration // of FUNCTION LOAD; 0 in any other run
	began   int64
	kills   int64
}

func newBudget(e *Engine, timeout time.Duration) budget {
	return budget{engine: e, limits: *e.limits.Load(), timeout: timeout, began: e.opt.Now(), kills: e.kills.Load()}
}

// Stopped implements command.Limiter.
func (b *budget) Stopped() resp.Error {
	if b.engine.kills.Load() != b.kills {
		return errKilled
	}
	took := time.Duration(b.engine.opt.Now() - b.began)
	limit, setting := b.limits.Time, "busy-reply-threshold"
	if wait := b.limits.Wait / 2; wait > 0 && wait < min(limit, took) && !b.engine.ring.Load().Alone() {
		limit, setting = wait, "operation-timeout"
	}
	switch {
	case b.timeout > 0 && took > min(limit, b.timeout):
		return errLoadTimeout
	case took > limit:
		return resp.Error(fmt.Sprintf("ERR the script ran longer than %s and was ended, nothing was written; the setting %s allows more", limit, setting))
	}
	return ""
}

// Wait implements command.Limiter.
func (b *budget) Wait(wait func()) {
	from := b.engine.opt.Now()
	wait()
	b.began += b.engine.opt.Now() - from
}

// poll is Stopped for the interpreter.
func (b *budget) poll() error {
	if bad := b.Stopped(); bad != "" {
		return bad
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
