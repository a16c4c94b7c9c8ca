package node

import (
	"context"
	"sync"

	"github.com/rondokv/rondo/backup/schedule"
)

// scheduleRole connects the automatic backups and prunes to a node and its settings.
type scheduleRole struct {
	cancel  context.CancelFunc // nil until start
	running sync.WaitGroup
}

// start runs the schedule until stop. REQUIRES: the node serves.
func (r *scheduleRole) start(ctx context.Context, n *Node) {
	ctx, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	settings := func() schedule.Settings {
		cfg := n.settings.current()
		every, offset := cfg.BackupTimes()
		return schedule.Settings{Continuous: cfg.BackupContinuous, Every: every, Offset: offset, Keep: cfg.BackupKeep}
	}
	stalled := func() bool {
		s := n.outbox.archive.Status()
		return s.Baseless || s.Ended
	}
	r.running.Go(func() { n.backups.RunSchedule(ctx, settings, stalled) })
}

// stop lets no more jobs begin, and does not wait.
func (r *scheduleRole) stop() {
	if r.cancel != nil {
		r.cancel()
	}
}

func (r *scheduleRole) close() {
	r.stop()
	r.running.Wait()
}
