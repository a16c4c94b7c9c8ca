package adminhttp

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// awaitBackup returns the node's part of the last backup, once that has ended.
func (r *rig) awaitBackup() adminapi.NodeBackup {
	for ; ; runtime.Gosched() {
		if l := must(r.api.node.Backups.Status("")).Nodes[0]; !l.InProgress() {
			return l
		}
	}
}

func TestBackupPathsNeedThePassword(t *testing.T) {
	r := newRig(t, "secret")
	if err := os.WriteFile(filepath.Join(r.dir, "backups"), nil, 0o600); err != nil { // the backup then fails with a path
		t.Fatal(err)
	}
	r.send(visit{from: "192.0.2.7:4000", password: "secret"}, http.MethodPost, "/admin/backup", adminapi.BackupRequest{Name: "monday"})
	if l := r.awaitBackup(); !strings.Contains(l.Error, "/backups") || !r.api.sample().Backup.Failed {
		t.Fatalf("%+v, and in the stats %+v", l, r.api.sample().Backup)
	}
	for _, c := range []struct {
		name, from, password string
		shown                bool
	}{
		{"same machine", "127.0.0.1:5000", "", false},
		{"password", "192.0.2.1:5000", "secret", true},
		{"the host that started it", "192.0.2.7:5000", "", true},
		{"no password", "192.0.2.1:5000", "", false},
		{"wrong password", "192.0.2.1:5000", "guess", false},
	} {
		w := r.send(visit{from: c.from, password: c.password, noHeader: true}, http.MethodGet, "/admin/backup", nil)
		var p adminapi.BackupStatus
		if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", c.name, w.Code, w.Body)
		}
		l := p.Nodes[0]
		if strings.Contains(l.Dir, r.dir) != c.shown || strings.Contains(l.Error, "/") != c.shown ||
			l.Stage != adminapi.BackupFailed || l.Error == "" || !strings.HasSuffix(l.Dir, "backups/monday") {
			t.Errorf("%s: %+v", c.name, l)
		}
	}
}

// The compaction before a backup can outlast the client's patience.
func TestAbandonedRequestBeginsNoBackup(t *testing.T) {
	r := newRig(t, "")
	abandoned, cancel := context.WithCancel(t.Context())
	cancel()
	body := must(json.Marshal(adminapi.BackupRequest{Name: "b", To: adminapi.BackupLocal}))
	for _, ctx := range []context.Context{abandoned, t.Context()} {
		req := httptest.NewRequestWithContext(ctx, http.MethodPost, "/admin/backup", bytes.NewReader(body))
		req.RemoteAddr, req.Host = loopback, loopback
		req.Header.Set(adminapi.Header, "1")
		r.api.postBackup(httptest.NewRecorder(), req)
		if l := r.awaitBackup(); (l.Name == "b") != (ctx.Err() == nil) {
			t.Errorf("a request that ended with %v has left %+v", ctx.Err(), l)
		}
	}
	if got := r.api.sample().Backup; got.SuccessMs == 0 || got.Failed {
		t.Errorf("in the stats: %+v", got)
	}
}
