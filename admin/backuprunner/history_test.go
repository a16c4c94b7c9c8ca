package backuprunner

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/test/clustertest"
)

func newStandalone(t *testing.T) *Runner {
	dir := t.TempDir()
	store, err := engine.Open(dir, engine.Options{Durability: engine.No})
	if err != nil {
		t.Fatal(err)
	}
	id, inc, secret := store.Identity()
	core, err := cluster.NewNode(clustertest.Complete(cluster.Options{
		Store: store, Engine: engine.NewAdapter(store), Deferrer: engine.Deferrer{Store: store},
		ID: id, Inc: inc, Secret: secret, SlotsPerPartition: 256, RaiseCeiling: store.RaiseCeiling, Timeout: 5 * time.Minute,
	}))
	if err != nil {
		t.Fatal(err)
	}
	r := New(Options{
		Log: slog.New(slog.DiscardHandler), Store: store, Standalone: true, Serving: func() *cluster.Node { return core },
		Backup: backup.Taking{Dir: dir}, BackupRate: func() int64 { return 0 },
	})
	t.Cleanup(func() {
		r.Close()
		core.Close()
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

func TestFailedBackupsAreReported(t *testing.T) {
	r := newStandalone(t)
	backUp := func(to string) {
		_, _ = r.Begin("monday", to) // the figures show the outcome
		r.done.Wait()
	}
	restart := func() { r.history = openBackupHistory(r.node.Store, r.node.Log) }
	for _, step := range []struct {
		name     string
		do       func()
		failed   bool
		failures int64
	}{
		{"no backup yet", func() {}, false, 0},
		{"the repository cannot be made", func() { backUp(filepath.Join(t.TempDir(), "no", "mount")) }, true, 1},
		{"a restart after a failure", restart, true, 0},
		{"a local backup", func() { backUp("") }, false, 0},
		{"the same name again", func() { backUp("") }, true, 1},
		{"an upload", func() { backUp(t.TempDir()) }, false, 1},
		{"a restart after a success", restart, false, 0},
		{"a crash during a backup", func() { r.history.running(); restart() }, true, 1},
	} {
		step.do()
		if got := r.Figures(); got.LastFailed != step.failed || got.Failures != step.failures {
			t.Errorf("%s: %+v", step.name, got)
		}
	}
}
