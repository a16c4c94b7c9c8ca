package backuprunner

import (
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/engine"
)

// The saved states of backupHistory. A flag is set if it holds this node's id, so a node that is restored from a backup inherits none.
const (
	successState = "backup-success" // the time of the last successful backup, in decimal Unix seconds
	failedFlag   = "backup-failed"
	runningFlag  = "backup-running"
)

// Figures are the outcomes of the backups that a node has led or taken part in. A backup to a repository succeeds when it is
// finished with all members. A local backup succeeds when this node's part is done.
type Figures struct {
	LastSuccess int64 // in Unix seconds; 0 if none is known
	LastFailed  bool  // a backup has failed since the last success
	Failures    int64 // since the node started
	Configured  bool  // backup.to is set
}

// Figures returns the outcomes so far.
func (r *Runner) Figures() Figures {
	h := r.history
	return Figures{LastSuccess: h.lastSuccess.Load(), LastFailed: h.lastFailed.Load(), Failures: h.failures.Load(), Configured: r.node.BackupTo != ""}
}

// backupHistory records the outcomes of backups.
type backupHistory struct {
	store *engine.Store
	log   *slog.Logger
	self  []byte

	lastSuccess atomic.Int64 // also in memory, so that the stats never wait for the disk
	lastFailed  atomic.Bool  // also in memory, because the failure may be one of the disk
	failures    atomic.Int64
}

func openBackupHistory(store *engine.Store, log *slog.Logger) *backupHistory {
	id, _, _ := store.Identity()
	h := &backupHistory{store: store, log: log, self: []byte(member.HexID(id))}
	seconds, _ := strconv.ParseInt(h.load(successState), 10, 64)
	h.lastSuccess.Store(seconds)
	h.lastFailed.Store(h.load(failedFlag) == string(h.self))
	if h.load(runningFlag) == string(h.self) { // the node died during a backup
		h.failed()
		h.ended()
	}
	return h
}

func (h *backupHistory) running() { h.save(runningFlag, h.self) }
func (h *backupHistory) ended()   { h.save(runningFlag, nil) }

func (h *backupHistory) succeeded() {
	h.lastFailed.Store(false)
	now := time.Now().Unix()
	h.save(successState, strconv.AppendInt(nil, now, 10))
	h.lastSuccess.Store(now)
	h.save(failedFlag, nil)
}

func (h *backupHistory) failed() {
	h.failures.Add(1)
	h.lastFailed.Store(true)
	h.save(failedFlag, h.self)
}

func (h *backupHistory) load(name string) string {
	value, _ := h.store.LoadState(name) // the store reports its own failures
	return string(value)
}

func (h *backupHistory) save(name string, value []byte) {
	if h.load(name) == string(value) {
		return
	}
	if err := h.store.SaveState(name, value); err != nil {
		h.log.Warn("the state of the backup could not be saved", "error", err)
	}
}

// noteFinished learns that the repository has the record of a backup.
func (r *Runner) noteFinished(id string) {
	r.mu.Lock()
	news := r.upload != nil && r.upload.Backup.ID == id && !r.last.Finished // several members may report it
	whole := news && len(r.upload.Backup.Missing) == 0
	r.last.Finished = r.last.Finished || news
	r.mu.Unlock()
	if news && r.node.BackedUp != nil {
		r.node.BackedUp()
	}
	switch {
	case whole:
		r.history.succeeded()
	case news:
		r.history.failed()
	}
}
