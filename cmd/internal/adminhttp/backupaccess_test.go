package adminhttp

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cmd/internal/adminapi"
)

func TestBackupPathsNeedThePassword(t *testing.T) {
	api := New(Options{IsPassword: func(text string) bool { return text == "secret" }})
	defer api.Close()
	api.backups.last = adminapi.NodeBackup{Name: "monday", Stage: adminapi.BackupFailed, Dir: "/srv/data/backups/monday", Error: "mkdir /srv/data/backups: no space left"}
	api.backups.noteStarter("192.0.2.7")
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
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/admin/backup", nil), httptest.NewRecorder()
		r.RemoteAddr = c.from
		r.Header.Set("Authorization", "Bearer "+c.password)
		api.getBackup(w, r)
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
