package adminhttp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

// backups makes one backup at a time of this node.
type backups struct {
	stop context.Context
	end  context.CancelFunc
	done sync.WaitGroup

	backupTurn, pruneTurn turn
	problem               atomic.Pointer[string] // adminapi.NodeStats.BackupProblem

	mu      sync.Mutex
	last    adminapi.NodeBackup
	paused  *pausedBackup // of the last backup; nil if that does not pause transactions
	starter string        // starterOf the request to this node that started the last backup
	joined  *upload       // the upload that this node has checked last, and may be asked to begin
	upload  *upload       // of the last backup; nil if that is local
}

func newBackups() *backups {
	b := new(backups)
	b.stop, b.end = context.WithCancel(context.Background())
	return b
}

// update changes what is told of the last backup.
func (b *backups) update(change func(*adminapi.NodeBackup)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change(&b.last)
}

// line returns how far the backup of that name is; false if the last one had another name.
func (b *backups) line(name string) (adminapi.NodeBackup, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last, b.last.Name != "" && (name == "" || name == b.last.Name)
}

func inProgressError(name string) error {
	return fmt.Errorf("backup %s is in progress: wait for it to finish", name)
}

// beginBackup begins a backup of this node, unless one is being made. paused is nil for a backup that only runs barriers.
func (api *API) beginBackup(req adminapi.BackupRequest, paused *pausedBackup) error {
	name := req.Name
	if err := backup.CheckName(name); err != nil {
		return err
	}
	id, _, _ := api.node.Store.Identity()
	b := api.backups
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.last.InProgress() {
		if b.last.Name == name && b.last.ID == req.ID && paused == nil {
			return nil // another order, or one that came twice
		}
		return inProgressError(b.last.Name)
	}
	if b.stop.Err() != nil {
		return errors.New("the node is stopping")
	}
	var up *upload
	if req.ID != "" {
		if up = b.joined; up == nil || up.Backup.ID != req.ID {
			return errors.New(unknownBackupText)
		}
	}
	b.last = adminapi.NodeBackup{Node: member.HexID(id), Client: api.node.Advertise, Name: name, Stage: adminapi.BackupCopying, Dir: backup.Where(api.node.Backup.Dir, name)}
	b.paused, b.last.Paused = paused, paused != nil
	if b.upload, b.joined = up, nil; up != nil {
		b.last.Dir, b.last.ID = "", req.ID
	}
	ctx, cancel := context.WithCancelCause(b.stop)
	if up != nil {
		up.cancel = cancel
	}
	if up != nil && up.automatic { // nobody watches it, and it holds up all later backups
		b.done.Go(func() { b.cancelIfStuck(ctx, cancel) })
	}
	b.done.Go(func() {
		defer cancel(nil)
		api.makeBackup(ctx, name, paused, up)
	})
	return nil
}

// makeBackup does this node's part of a backup. up is nil for a local backup.
func (api *API) makeBackup(ctx context.Context, name string, paused *pausedBackup, up *upload) {
	b := api.backups
	api.node.Log.Info("backup", "name", name, "state", "begun")
	var err error
	if up != nil {
		err = api.uploadBackup(ctx, up, paused)
	} else if _, err = api.takeBackup(ctx, name, paused, nil); err == nil {
		api.history.succeeded()
	}
	if up == nil || !up.automatic {
		b.backupTurn.hold(resultHold)
	}
	if err != nil {
		if paused != nil {
			paused.resume() // transactions must not wait for the disk
		}
		if cause := context.Cause(ctx); errors.Is(cause, errPreempted) || errors.Is(cause, errStuck) {
			err = cause
		}
		if errors.Is(err, errPreempted) {
			api.node.Log.Info("backup", "name", name, "state", "cancelled", "reason", err)
		} else {
			api.node.Log.Error("backup", "name", name, "error", err)
			api.history.failed()
		}
		api.history.ended()
		b.update(func(l *adminapi.NodeBackup) { l.Stage, l.Error = adminapi.BackupFailed, err.Error() })
		if paused != nil {
			paused.end(err)
		}
		return
	}
	api.history.ended()
	line, _ := b.line(name)
	api.node.Log.Info("backup", "name", name, "state", "done", "bytes", line.All, "uploaded", line.Uploaded)
	b.update(func(l *adminapi.NodeBackup) { l.Stage = adminapi.BackupDone })
}

// takeBackup makes the copy in the data directory, and its checksums. up is nil for a local backup.
func (api *API) takeBackup(ctx context.Context, name string, paused *pausedBackup, up *upload) (*backup.Manifest, error) {
	b := api.backups
	t := api.node.Backup
	t.Rate, t.Staged = api.node.BackupRate(), up != nil
	t.Name, t.Settle = name, api.settleTransactions
	if paused != nil {
		t.Settle, t.Confirm = paused.beforeCopy, paused.whenFixed
	}
	t.Progress = func(done, all int64) { b.update(func(l *adminapi.NodeBackup) { l.Done, l.All = done, all }) }
	copied := up.beginCheckpoint(api.servingCore())
	return t.Take(ctx, api.node.Store, func(d *founding.Document) {
		copied()
		api.history.running() // not earlier: this sync would lengthen the pause
		b.update(func(l *adminapi.NodeBackup) {
			l.Stage = adminapi.BackupChecking
			if d != nil {
				l.Ring, l.Epoch = fmt.Sprintf("%08x", d.Short), uint64(d.Epoch)
			}
		})
	})
}

// settleTransactions implements backup.Taking.Settle. The survivors of an outage can still be backed up: the command then fails for the nodes
// that are down.
func (api *API) settleTransactions(ctx context.Context) error {
	_, m := api.progress()
	if m == nil {
		return nil
	}
	unreachable, err := m.Core().SettleTransactions(ctx)
	if unreachable > 0 {
		api.node.Log.Warn("the backup may lack the latest transactions of partitions without a majority", "partitions", unreachable)
	}
	return err
}

// AnswerBackup answers ask.Backup.
func (api *API) AnswerBackup(_ object.NodeID, body []byte) ([]byte, error) {
	var req adminapi.BackupRequest
	if err := json.Unmarshal(body, &req); err != nil {
		return nil, fmt.Errorf("message about a backup: %w", err)
	}
	return json.Marshal(api.ownBackup(req))
}

const unknownBackupText = "the node has been restarted since, or was not asked: make another backup"

// ownBackup carries out what was asked, and says how far this node is.
func (api *API) ownBackup(req adminapi.BackupRequest) adminapi.NodeBackup {
	var err error
	switch {
	case slices.Contains([]string{stepYield, stepPreempt, stepSpare, stepIdle, stepKeys, stepPrune}, req.Step):
		id, _, _ := api.node.Store.Identity()
		line := adminapi.NodeBackup{Node: member.HexID(id), Client: api.node.Advertise, Step: req.Step}
		api.takeTurn(req, &line)
		return line
	case req.Step == stepFinished:
		api.noteFinished(req.ID)
	case req.Step != "":
		err = api.takeStep(req)
	case req.Begin:
		err = api.beginBackup(req, nil)
	}
	if req.Error != "" {
		err = errors.New(req.Error) // also on a node that never began this backup
	}
	_, m := api.progress()
	if err != nil || req.Step == stepProbe || req.Step == stepCompact {
		id, _, _ := api.node.Store.Identity()
		line := adminapi.NodeBackup{Node: member.HexID(id), Client: api.node.Advertise, Name: req.Name, Step: req.Step, ID: req.ID, Reaches: reachedMembers(m)}
		api.takeTurn(req, &line)
		line.Compacting = engine.NewDisk(api.node.Store).Shrinking()
		if m != nil && m.Core() != nil {
			line.ClosedPartitions = m.Core().ClosedPartitions()
		}
		if err != nil {
			line.Stage, line.Error, line.Step = adminapi.BackupFailed, err.Error(), ""
		}
		return line
	}
	line, ok := api.backups.line(req.Name)
	if !ok {
		line.Name, line.Stage, line.Error = req.Name, adminapi.BackupFailed, unknownBackupText
	}
	if line.Node == "" && req.ID != "" { // so that a restart can be told from silence
		id, _, _ := api.node.Store.Identity()
		line.Node = member.HexID(id)
	}
	if line.Step = req.Step; req.Step == stepResume {
		line.Reaches = reachedMembers(m)
	}
	return line
}

// askBackup asks all members, this node included, and waits for their answers.
func (api *API) askBackup(req adminapi.BackupRequest) (adminapi.BackupStatus, error) {
	p := adminapi.BackupStatus{Name: req.Name}
	_, m := api.progress()
	if m == nil {
		p.Nodes = append(p.Nodes, api.ownBackup(req))
		return p, nil
	}
	body, err := json.Marshal(req)
	if err != nil {
		return p, err
	}
	var own sync.WaitGroup // a step takes time, and all members take it at once
	own.Go(func() { p.Nodes = append(p.Nodes, api.ownBackup(req)) })
	answers := m.Core().AskAll(ask.Backup, body)
	own.Wait()
	told := map[string]bool{p.Nodes[0].Node: true}
	for _, answer := range answers {
		var line adminapi.NodeBackup
		if json.Unmarshal(answer, &line) == nil && line.Node != "" {
			p.Nodes, told[line.Node] = append(p.Nodes, line), true
		}
	}
	v := m.Gossip().View()
	for i := range m.View().Document.Members {
		a := m.AddressesOf(&m.View().Document.Members[i], v)
		if id := member.HexID(a.ID); !told[id] {
			p.Missing = append(p.Missing, adminapi.NodeBackup{Node: id, Client: a.Client})
		}
	}
	return p, nil
}

// postBackup handles POST /admin/backup, which begins a backup of all members.
func (api *API) postBackup(w http.ResponseWriter, r *http.Request) {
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
		location, ok = api.backupLocation(w, c, req.To)
		if !ok {
			return
		}
	}
	api.awaitBackupTurn(r.Context())
	api.leadCompaction(r.Context(), false)
	refused = r.Context().Err() != nil || api.refuseBackup(w) // the compaction may have taken minutes
	if refused {
		return
	}
	api.backups.noteStarter(starterOf(r))
	lead := api.leadBackup
	if location != "" {
		lead = func(name string) (adminapi.BackupStatus, error) {
			return api.leadUpload(adminapi.BackupRequest{Name: name, To: location}, false)
		}
	}
	p, err := lead(req.Name)
	own, _ := api.backups.line("")
	if err != nil && !own.InProgress() { // a backup that has begun reports its own outcome
		api.history.failed()
	}
	writeBackup(w, p, err)
}

// refuseBackup answers with an error if the state of the ring allows no backup, and reports whether it has.
func (api *API) refuseBackup(w http.ResponseWriter) bool {
	state, m := api.progress()
	switch {
	case m == nil && state != adminapi.StateStandalone:
		http.Error(w, noRingText(state), http.StatusConflict)
		return true
	case m != nil && m.View().Document.Stage != ring.Stable:
		api.history.failed()
		http.Error(w, "the ring is being changed, and a backup of it could not be restored: wait until rondo admin ring status --watch returns", http.StatusConflict)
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
	if req.Step == adminapi.RestoreBegin {
		api.awaitTurn(r.Context(), stepSpare, sparePatience)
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
