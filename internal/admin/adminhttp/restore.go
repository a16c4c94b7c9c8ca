package adminhttp

import (
	"net/http"

	"github.com/rondokv/rondo/internal/admin/adminapi"
	"github.com/rondokv/rondo/internal/backup/repository"
)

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
