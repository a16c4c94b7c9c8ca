package backuprunner

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// With these steps, admin commands and automatic jobs take turns (docs/design/backup.md#giving-way). The member answers whether it is busy.
const (
	stepYield   = "yield"   // a manual backup is about to begin
	stepPreempt = "preempt" // like stepYield, and cancels an automatic backup
	stepSpare   = "spare"   // a restore is about to begin; cancels an automatic prune
	stepIdle    = "idle"    // an automatic backup is about to begin
	stepKeys    = "keys"    // stepIdle, and the member also answers whether it is empty
	stepPrune   = "prune"   // an automatic prune is about to begin; the member also answers with its backup.keep
)

const (
	// yieldPatience is how long a manual backup waits for an automatic backup, before it cancels that backup.
	yieldPatience = 15 * time.Second
	// beginHold covers the time from a step of a manual backup to its beginning.
	beginHold = 45 * time.Second
	// resultHold lets the command of a manual backup read the result, before the next backup replaces it.
	resultHold = 10 * time.Second
	// restoreHold covers the time from the request of a restore to its download.
	restoreHold = 2 * time.Minute
	// sparePatience is how long a restore waits for a cancelled prune.
	sparePatience = 10 * time.Second
)

// errPreempted is the cause with which an automatic job is cancelled. It is no failure.
var errPreempted = errors.New("it has given way to an admin command")

// turn keeps one kind of automatic job away from admin commands. The zero turn is free.
type turn struct {
	mu        sync.Mutex
	heldUntil time.Time
	cancel    context.CancelCauseFunc // of the running job; nil if there is none
}

// hold lets no job begin for a while, in place of an earlier hold.
func (t *turn) hold(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.heldUntil = time.Now().Add(d)
}

func (t *turn) state() (held, running bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Now().Before(t.heldUntil), t.cancel != nil
}

func (t *turn) preempt() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cancel != nil {
		t.cancel(errPreempted)
	}
}

// run runs a job. It returns errPreempted if the turn is held, or if the job has failed after preempt. Calls must not overlap.
func (t *turn) run(ctx context.Context, job func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t.mu.Lock()
	if time.Now().Before(t.heldUntil) {
		t.mu.Unlock()
		return errPreempted
	}
	t.cancel = cancel
	t.mu.Unlock()
	err := job(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cancel = nil; err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// takeTurn does this node's part of a step that concerns the turns, and completes the answer. It ignores other steps.
func (r *Runner) takeTurn(req adminapi.BackupRequest, answer *adminapi.NodeBackup) {
	switch req.Step {
	case stepCompact, stepProbe, stepYield, stepPreempt:
		if req.Automatic {
			return
		}
		r.backupTurn.hold(beginHold) // first: a job either sees the hold, or is seen below
		_, leading := r.backupTurn.state()
		up := r.automaticUpload()
		if answer.Busy = leading || up != nil; req.Step != stepPreempt {
			return
		}
		if r.backupTurn.preempt(); up != nil {
			up.cancel(errPreempted)
		}
	case stepSpare:
		r.pruneTurn.hold(restoreHold)
		r.pruneTurn.preempt()
		_, answer.Busy = r.pruneTurn.state()
	case stepIdle, stepKeys:
		held, _ := r.backupTurn.state()
		last, _ := r.line("")
		core := r.node.Serving()
		answer.Busy, answer.Starting = held || last.InProgress(), core == nil
		answer.Empty = req.Step == stepKeys && (core == nil || isEmpty(core))
	case stepPrune:
		held, _ := r.pruneTurn.state()
		answer.Busy, answer.Starting = held || r.node.Restoring(), r.node.Serving() == nil
		answer.KeepMs = r.node.BackupKeep().Milliseconds()
	}
}

// automaticUpload returns this node's part of an automatic backup that is in progress, or nil.
func (r *Runner) automaticUpload() *upload {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.upload == nil || !r.upload.automatic || !r.last.InProgress() {
		return nil
	}
	return r.upload
}

// isEmpty reports whether a node stores no key, except the streams of the feed.
func isEmpty(core *cluster.Node) bool {
	for db := range uint8(object.DBCount) {
		if box := core.Outbox(); box != nil && box.FeedDB().Has(db) {
			continue
		}
		if found, err := core.Keyspace().Stores(db); found || err != nil {
			return false
		}
	}
	return true
}

// awaitTurn repeats a step until no member is busy. It reports false if the patience or ctx has ended first.
func (r *Runner) awaitTurn(ctx context.Context, step string, patience time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		p, err := r.askBackup(adminapi.BackupRequest{Step: step})
		if err != nil || !slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Busy }) {
			return true
		}
		if stdx.Sleep(ctx, compactPoll) != nil {
			return false
		}
	}
}

// awaitBackupTurn returns when no automatic backup runs. No automatic backup then begins for beginHold.
func (r *Runner) awaitBackupTurn(ctx context.Context) {
	if !r.awaitTurn(ctx, stepYield, yieldPatience) && ctx.Err() == nil {
		r.awaitTurn(ctx, stepPreempt, 2*time.Minute) // after that, the backup itself reports the busy member
	}
}

// StopPrunes cancels an automatic prune, which could delete the backup that a restore is about to read. No prune begins for a while.
func (r *Runner) StopPrunes(ctx context.Context) { r.awaitTurn(ctx, stepSpare, sparePatience) }
