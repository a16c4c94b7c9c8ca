package adminhttp

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestBackupPathsNeedThePassword(t *testing.T) {
	r := newRig(t, "secret")
	r.send(visit{from: "192.0.2.7:4000", password: "secret"}, http.MethodPost, "/admin/backup", adminapi.BackupRequest{Name: "bad name"})
	r.api.backups.last = adminapi.NodeBackup{Name: "monday", Stage: adminapi.BackupFailed, Dir: "/srv/data/backups/monday", Error: "mkdir /srv/data/backups: no space left"}
	for _, c := range []struct {
		name, from, password string
		shown                bool
	}{
		{"same machine", "127.0.0.1:5000", "", true},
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
		if strings.Contains(w.Body.String(), "/srv") != c.shown || l.Stage != adminapi.BackupFailed || l.Error == "" || !strings.HasSuffix(l.Dir, "backups/monday") {
			t.Errorf("%s: %+v", c.name, l)
		}
	}
}
