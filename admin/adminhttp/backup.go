package adminhttp

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/server/actionlog"
)

// postBackup handles POST /admin/backup, which begins a backup of all members.
func (api *API) postBackup(w http.ResponseWriter, r *http.Request) {
	api.logged(w, r, api.beginBackup)
}

func (api *API) beginBackup(w http.ResponseWriter, r *http.Request) {
	c, ok := api.authorize(w, r, toBackUp)
	if !ok {
		return
	}
	var req adminapi.BackupRequest
	if err := json.NewDecoder(io.LimitReader(r.Body, maxRequestBytes)).Decode(&req); err != nil {
		http.Error(w, "bad request: "+err.Error(), http.StatusBadRequest)
		return
	}
	refused := api.refuseBackup(w)
	if refused {
		return
	}
	location := ""
	if req.To != adminapi.BackupLocal {
		location, ok = api.backupLocation(w, r, c, req.To)
		if !ok {
			return
		}
	}
	actionOf(r).describe(adminapi.BackupRequest{Name: req.Name, To: cmp.Or(location, adminapi.BackupLocal)})
	api.node.Backups.Prepare(r.Context())
	if r.Context().Err() != nil {
		actionOf(r).end(actionlog.Failed, "the client has gone")
		return
	}
	refused = api.refuseBackup(w) // the compaction may have taken minutes
	if refused {
		return
	}
	api.backupStarter.Store(starterOf(r))
	p, err := api.node.Backups.Begin(req.Name, location)
	writeBackup(w, p, err)
}

// refuseBackup answers with an error if the state of the ring allows no backup, and reports whether it has.
func (api *API) refuseBackup(w http.ResponseWriter) bool {
	state, m := api.progress()
	if m == nil && state != adminapi.StateStandalone {
		http.Error(w, noRingText(state), http.StatusConflict)
		return true
	}
	if err := api.node.Backups.CheckRing(); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return true
	}
	return false
}

func writeBackup(w http.ResponseWriter, p adminapi.BackupStatus, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	writeJSON(w, p)
}

// getBackup handles GET /admin/backup. Anyone may see the progress. The paths of data directories are shown only to requests that could
// have started a backup, and to the host that started the last one: rondo admin backup polls without its password.
func (api *API) getBackup(w http.ResponseWriter, r *http.Request) {
	p, err := api.node.Backups.Status(r.URL.Query().Get("name"))
	refusal := api.callerOf(r).check(toBackUp)
	if refusal != nil && api.backupStarter.Load() != starterOf(r) {
		p.To = ""
		for i := range p.Nodes {
			hidePaths(&p.Nodes[i])
		}
	}
	writeBackup(w, p, err)
}

// backupLocation returns the repository of an authorized request; it is empty if there is none. If the request may not use that
// repository, it replies with an error and returns false.
func (api *API) backupLocation(w http.ResponseWriter, r *http.Request, c caller, requested string) (location string, ok bool) {
	location, foreign, err := repository.Choose(requested, api.node.BackupTo)
	if err == nil && location == "" && api.node.EncryptsBackups {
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
		actionOf(r).end(actionlog.Denied, "")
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

// postRestore handles POST /admin/restore.
func (api *API) postRestore(w http.ResponseWriter, r *http.Request) {
	var req adminapi.RestoreRequest
	err := decodeRequest(r, &req)
	if err == nil {
		req.From, _, err = repository.Choose(req.From, api.node.BackupTo)
	}
	switch {
	case err != nil:
		http.Error(w, "bad request: "+err.Error(), http.StatusBadRequest)
		return
	case req.Step == adminapi.RestoreBegin && req.From == "":
		http.Error(w, "the node has no setting backup.to: name the repository with --from", http.StatusBadRequest)
		return
	}
	actionOf(r).describe(req)
	actionOf(r).onlyAsks = req.Step == adminapi.RestorePoll || req.Step == adminapi.RestoreCheck
	if req.Step == adminapi.RestoreBegin {
		api.node.Backups.StopPrunes(r.Context())
	}
	p, err := api.node.Restorer.Lead(r.Context(), req)
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	writeJSON(w, p)
	// A stopping node closes its HTTP connections, so the whole reply must be sent first.
	_ = http.NewResponseController(w).Flush() // an error means that the client has gone
	api.node.Restorer.RestartIfSwitching()
}
