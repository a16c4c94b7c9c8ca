package adminhttp

import (
	"strconv"
	"time"
)

// successState is the saved state with the time of the last successful backup, in decimal Unix seconds.
const successState = "backup-success"

// LastBackup returns when the last backup succeeded, in Unix seconds; 0 if none is known. A backup to a repository counts when it is
// finished with all members. A local backup counts when this node's part is done.
func (api *API) LastBackup() int64 {
	text, _ := api.node.Store.LoadState(successState) // the store reports its own failures
	seconds, _ := strconv.ParseInt(string(text), 10, 64)
	return seconds
}

func (api *API) noteSuccess() {
	if err := api.node.Store.SaveState(successState, strconv.AppendInt(nil, time.Now().Unix(), 10)); err != nil {
		api.node.Log.Warn("the time of the backup could not be saved", "error", err)
	}
}

// noteFinished learns that the repository has the record of a backup.
func (api *API) noteFinished(id string) {
	b := api.backups
	b.mu.Lock()
	ours := b.upload != nil && b.upload.Backup.ID == id
	whole := ours && len(b.upload.Backup.Missing) == 0
	b.last.Finished = b.last.Finished || ours
	b.mu.Unlock()
	if whole {
		api.noteSuccess()
	}
}
