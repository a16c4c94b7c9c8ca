package adminhttp

import (
	"net/http"
	"path/filepath"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestFailedBackupsAreReported(t *testing.T) {
	r := newRig(t, "")
	r.api.watched.recorder.close() // it reads the history that restart replaces
	backUp := func(to string) {
		r.send(visit{from: loopback}, http.MethodPost, "/admin/backup", adminapi.BackupRequest{Name: "monday", To: to})
		r.api.backups.done.Wait()
	}
	restart := func() { r.api.history = openBackupHistory(r.api.node.Store, r.api.node.Log) }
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
		{"a crash during a backup", func() { r.api.history.running(); restart() }, true, 1},
	} {
		step.do()
		if got := r.api.BackupFigures(); got.LastFailed != step.failed || got.Failures != step.failures {
			t.Errorf("%s: %+v", step.name, got)
		}
	}
	if got := r.api.sample().Backup; got.SuccessMs == 0 || !got.Failed {
		t.Errorf("in the stats: %+v", got)
	}
}
