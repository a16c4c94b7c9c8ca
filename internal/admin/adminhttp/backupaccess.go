package adminhttp

import (
	"errors"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/internal/admin/adminapi"
	"github.com/rondokv/rondo/internal/admin/login"
	"github.com/rondokv/rondo/internal/backup/repository"
)

// getBackup handles GET /admin/backup. Anyone may see the progress. The paths of data directories are shown only to requests that could
// have started a backup, and to the host that started the last one: rondo admin backup polls without its password.
func (api *API) getBackup(w http.ResponseWriter, r *http.Request) {
	req := adminapi.BackupRequest{Name: r.URL.Query().Get("name")}
	up := api.backups.uploadOf(req.Name)
	if up != nil {
		req.ID = up.Backup.ID
	}
	p, err := api.askBackup(req)
	if up != nil {
		describeUpload(&p, up.Backup, up.location)
	}
	refusal := api.callerOf(r).check(toBackUp)
	if refusal != nil && !api.backups.startedBy(starterOf(r)) {
		p.To = ""
		for i := range p.Nodes {
			hidePaths(&p.Nodes[i])
		}
	}
	writeBackup(w, p, err)
}

// backupLocation returns the repository of an authorized request; it is empty if there is none. If the request may not use that
// repository, it replies with an error and returns false.
func (api *API) backupLocation(w http.ResponseWriter, c caller, requested string) (location string, ok bool) {
	location, foreign, err := repository.Choose(requested, api.node.BackupTo)
	if err == nil && location == "" && len(api.node.Storage.PublicKeys) > 0 {
		err = errors.New("backup.public-keys is set, but a local backup is not encrypted: name a repository with --to, or confirm with --to local")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return "", false
	}
	if foreign {
		err = c.check(toChooseRepository)
	}
	if err != nil {
		refuse(w, err)
		return "", false
	}
	return location, true
}

// starterOf identifies the host of a request. The headers tell the visitors of a proxy from each other, and from the proxy's machine.
func starterOf(r *http.Request) string {
	return strings.Join([]string{login.Remote(r).String(), r.Host, r.Header.Get("X-Forwarded-For"), r.Header.Get("Forwarded")}, " ")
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
	return host == b.starter
}
