package backuprunner

import (
	"context"
	"errors"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// stuckAfter is how long a member's part of an automatic backup may make no progress. It is well above the retries of a request.
	stuckAfter = 5 * time.Minute
	// stuckGrace is how much longer the leader waits, so that the member can report the failure itself.
	stuckGrace = time.Minute
)

// errStuck is the cause with which an automatic backup is cancelled after stuckAfter.
var errStuck = errors.New("the backup has made no progress for 5 minutes")

// progressWatch measures for how long a member's line has not changed.
type progressWatch struct {
	line    adminapi.NodeBackup
	changed time.Time
}

func (w *progressWatch) idle(line adminapi.NodeBackup) time.Duration {
	if w.changed.IsZero() || line != w.line {
		w.line, w.changed = line, time.Now()
	}
	return time.Since(w.changed)
}

// cancelIfStuck watches this node's part of a backup until ctx ends. Each member does that itself, because the leader may die meanwhile.
func (r *Runner) cancelIfStuck(ctx context.Context, cancel context.CancelCauseFunc) {
	var w progressWatch
	for stdx.Sleep(ctx, scheduleTick) == nil {
		if line, _ := r.line(""); w.idle(line) >= stuckAfter {
			cancel(errStuck)
		}
	}
}
