package adminhttp

import (
	"net/http"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/cmd/internal/adminapi"
)

// getBackup handles GET /admin/backup. Anyone may see the progress. The paths of data directories are shown only to requests that could
// have started a backup, and to the host that started the last one: rondo admin backup polls without its password.
func (api *API) getBackup(w http.ResponseWriter, r *http.Request) {
	p, err := api.askBackup(adminapi.BackupRequest{Name: r.URL.Query().Get("name")})
	if !api.trusts(r) && !api.backups.startedBy(remoteHost(r)) {
		for i := range p.Nodes {
			hidePaths(&p.Nodes[i])
		}
	}
	writeBackup(w, p, err)
}

// hidePaths makes the line's directory relative to the data directory, and withholds the text of an error that may name a file.
func hidePaths(l *adminapi.NodeBackup) {
	if l.Dir != "" {
		l.Dir = filepath.Join(filepath.Base(filepath.Dir(l.Dir)), filepath.Base(l.Dir))
	}
	if strings.ContainsRune(l.Error, filepath.Separator) {
		l.Error = "the reason is in the node's log"
	}
}

// noteStarter remembers the host whose request starts a backup.
func (b *backups) noteStarter(host string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.starter = host
}

func (b *backups) startedBy(host string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return host != "" && host == b.starter
}
