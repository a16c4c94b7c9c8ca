package backuprunner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

// Options are the parts of a node that a Runner uses. The functions are called concurrently.
type Options struct {
	Log         *slog.Logger
	Store       *engine.Store
	Name        string               // of the node
	Advertise   string               // the node's address for clients
	ClusterName string               // the setting cluster.name
	Backup      backup.Taking        // the settings of every backup; the Runner sets Name, Rate and Progress
	BackedUp    func()               // is called when a backup in a repository has finished; it may be nil, and must not block
	BackupRate  func() int64         // the current transfer.rate
	BackupKeep  func() time.Duration // the current backup.keep
	BackupTo    string               // the setting backup.to
	Storage     repository.Options   // how this node reaches S3

	Keyless    bool                      // the node has no gossip-key
	Standalone bool                      // the node cannot be joined, and never has a membership
	Membership func() *member.Membership // returns nil until the node has links
	Serving    func() *cluster.Node      // returns nil until the node serves clients
	Lineage    func() repository.Lineage // may wait for other nodes; nil: the cluster knows only its present members
	Restoring  func() bool               // reports whether a restore is reading a backup
}

// Runner makes one backup of this node at a time, and leads the backups that this node starts. It is safe for concurrent use.
type Runner struct {
	node    Options
	history *backupHistory

	stop context.Context
	end  context.CancelFunc
	done sync.WaitGroup

	backupTurn, pruneTurn turn
	problem               atomic.Pointer[string] // adminapi.NodeStats.BackupProblem

	mu     sync.Mutex
	last   adminapi.NodeBackup
	paused *pausedBackup // of the last backup; nil if that does not pause transactions
	joined *upload       // the upload that this node has checked last, and may be asked to begin
	upload *upload       // of the last backup; nil if that is local
}

// New returns a Runner. Close it before the node's store.
func New(o Options) *Runner {
	if o.Lineage == nil {
		o.Lineage = func() repository.Lineage { return repository.Lineage{} }
	}
	r := &Runner{node: o, history: openBackupHistory(o.Store, o.Log)}
	r.stop, r.end = context.WithCancel(context.Background())
	r.unstage() // after a crash during an upload
	return r
}

// Close cancels a running backup and waits for it.
func (r *Runner) Close() {
	r.end()
	r.done.Wait()
}

// CheckRing refuses a backup while the ring is being changed. The refusal counts as a failed backup.
func (r *Runner) CheckRing() error {
	if m := r.ringMember(); m == nil || m.View().Document.Stage == ring.Stable {
		return nil
	}
	r.history.failed()
	return errors.New("the ring is being changed, and a backup of it could not be restored: wait until rondo admin ring status --watch returns")
}

// Prepare waits until no automatic backup runs, and until the members that are short of disk space have compacted. That can take minutes.
func (r *Runner) Prepare(ctx context.Context) {
	r.awaitBackupTurn(ctx)
	r.leadCompaction(ctx, false)
}

// Begin begins a manual backup of all members to a repository. With an empty location, the backup is local. Call Prepare first.
func (r *Runner) Begin(name, location string) (p adminapi.BackupStatus, err error) {
	if location == "" {
		p, err = r.leadBackup(name)
	} else {
		p, err = r.leadUpload(adminapi.BackupRequest{Name: name, To: location}, false)
	}
	own, _ := r.line("")
	if err != nil && !own.InProgress() { // a backup that has begun reports its own outcome
		r.history.failed()
	}
	return p, err
}

// Status asks all members how far a backup is. An empty name stands for the last backup.
func (r *Runner) Status(name string) (adminapi.BackupStatus, error) {
	req := adminapi.BackupRequest{Name: name}
	up := r.uploadOf(name)
	if up != nil {
		req.ID = up.Backup.ID
	}
	p, err := r.askBackup(req)
	if up != nil {
		describeUpload(&p, up.Backup, up.location)
	}
	return p, err
}

// ringMember returns the node's membership, or nil if the node has no ring.
func (r *Runner) ringMember() *member.Membership {
	if r.node.Standalone {
		return nil
	}
	if m := r.node.Membership(); m != nil && m.View() != nil {
		return m
	}
	return nil
}

// now returns the cluster's time. While the node starts, it returns the wall clock.
func (r *Runner) now() time.Time {
	if core := r.node.Serving(); core != nil {
		return time.Now().Add(-time.Duration(core.Times().WallSkew()) * time.Millisecond)
	}
	return time.Now()
}

// update changes what is told of the last backup.
func (r *Runner) update(change func(*adminapi.NodeBackup)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.last)
}

// line returns how far the backup of that name is; false if the last one had another name.
func (r *Runner) line(name string) (adminapi.NodeBackup, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last, r.last.Name != "" && (name == "" || name == r.last.Name)
}

func inProgressError(name string) error {
	return fmt.Errorf("backup %s is in progress: wait for it to finish", name)
}

// beginBackup begins a backup of this node, unless one is being made. paused is nil for a backup that only runs barriers.
func (r *Runner) beginBackup(req adminapi.BackupRequest, paused *pausedBackup) error {
	name := req.Name
	if err := backup.CheckName(name); err != nil {
		return err
	}
	id, _, _ := r.node.Store.Identity()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last.InProgress() {
		if r.last.Name == name && r.last.ID == req.ID && paused == nil {
			return nil // another order, or one that came twice
		}
		return inProgressError(r.last.Name)
	}
	if r.stop.Err() != nil {
		return errors.New("the node is stopping")
	}
	var up *upload
	if req.ID != "" {
		if up = r.joined; up == nil || up.Backup.ID != req.ID {
			return errors.New(unknownBackupText)
		}
	}
	r.last = adminapi.NodeBackup{Node: member.HexID(id), Client: r.node.Advertise, Name: name, Stage: adminapi.BackupCopying, Dir: backup.Where(r.node.Backup.Dir, name)}
	r.paused, r.last.Paused = paused, paused != nil
	if r.upload, r.joined = up, nil; up != nil {
		r.last.Dir, r.last.ID = "", req.ID
	}
	ctx, cancel := context.WithCancelCause(r.stop)
	if up != nil {
		up.cancel = cancel
	}
	if up != nil && up.automatic { // nobody watches it, and it holds up all later backups
		r.done.Go(func() { r.cancelIfStuck(ctx, cancel) })
	}
	r.done.Go(func() {
		defer cancel(nil)
		r.makeBackup(ctx, name, paused, up)
	})
	return nil
}

// makeBackup does this node's part of a backup. up is nil for a local backup.
func (r *Runner) makeBackup(ctx context.Context, name string, paused *pausedBackup, up *upload) {
	r.node.Log.Info("backup", "name", name, "state", "begun")
	var err error
	if up != nil {
		err = r.uploadBackup(ctx, up, paused)
	} else if _, err = r.takeBackup(ctx, name, paused, nil); err == nil {
		r.history.succeeded()
	}
	if up == nil || !up.automatic {
		r.backupTurn.hold(resultHold)
	}
	if err != nil {
		if paused != nil {
			paused.resume() // transactions must not wait for the disk
		}
		if cause := context.Cause(ctx); errors.Is(cause, errPreempted) || errors.Is(cause, errStuck) {
			err = cause
		}
		if errors.Is(err, errPreempted) {
			r.node.Log.Info("backup", "name", name, "state", "cancelled", "reason", err)
		} else {
			r.node.Log.Error("backup", "name", name, "error", err)
			r.history.failed()
		}
		r.history.ended()
		r.update(func(l *adminapi.NodeBackup) { l.Stage, l.Error = adminapi.BackupFailed, err.Error() })
		if paused != nil {
			paused.end(err)
		}
		return
	}
	r.history.ended()
	line, _ := r.line(name)
	r.node.Log.Info("backup", "name", name, "state", "done", "bytes", line.All, "uploaded", line.Uploaded)
	r.update(func(l *adminapi.NodeBackup) { l.Stage = adminapi.BackupDone })
}

// takeBackup makes the copy in the data directory, and its checksums. up is nil for a local backup.
func (r *Runner) takeBackup(ctx context.Context, name string, paused *pausedBackup, up *upload) (*backup.Manifest, error) {
	t := r.node.Backup
	t.Rate, t.Staged = r.node.BackupRate(), up != nil
	t.Name, t.Settle = name, r.settleTransactions
	if paused != nil {
		t.Settle, t.Confirm = paused.beforeCopy, paused.whenFixed
	}
	t.Progress = func(done, all int64) { r.update(func(l *adminapi.NodeBackup) { l.Done, l.All = done, all }) }
	copied := up.beginCheckpoint(r.node.Serving())
	return t.Take(ctx, r.node.Store, func(d *founding.Document) {
		copied()
		r.history.running() // not earlier: this sync would lengthen the pause
		r.update(func(l *adminapi.NodeBackup) {
			l.Stage = adminapi.BackupChecking
			if d != nil {
				l.Ring, l.Epoch = fmt.Sprintf("%08x", d.Short), uint64(d.Epoch)
			}
		})
	})
}

// settleTransactions implements backup.Taking.Settle. The survivors of an outage can still be backed up: the command then fails for the nodes
// that are down.
func (r *Runner) settleTransactions(ctx context.Context) error {
	m := r.ringMember()
	if m == nil {
		return nil
	}
	unreachable, err := m.Core().SettleTransactions(ctx)
	if unreachable > 0 {
		r.node.Log.Warn("the backup may lack the latest transactions of partitions without a majority", "partitions", unreachable)
	}
	return err
}

// Answer answers ask.Backup.
func (r *Runner) Answer(_ object.NodeID, body []byte) ([]byte, error) {
	var req adminapi.BackupRequest
	if err := json.Unmarshal(body, &req); err != nil {
		return nil, fmt.Errorf("message about a backup: %w", err)
	}
	return json.Marshal(r.ownBackup(req))
}

const unknownBackupText = "the node has been restarted since, or was not asked: make another backup"

// ownBackup carries out what was asked, and says how far this node is.
func (r *Runner) ownBackup(req adminapi.BackupRequest) adminapi.NodeBackup {
	var err error
	switch {
	case slices.Contains([]string{stepYield, stepPreempt, stepSpare, stepIdle, stepKeys, stepPrune}, req.Step):
		id, _, _ := r.node.Store.Identity()
		line := adminapi.NodeBackup{Node: member.HexID(id), Client: r.node.Advertise, Step: req.Step}
		r.takeTurn(req, &line)
		return line
	case req.Step == stepFinished:
		r.noteFinished(req.ID)
	case req.Step != "":
		err = r.takeStep(req)
	case req.Begin:
		err = r.beginBackup(req, nil)
	}
	if req.Error != "" {
		err = errors.New(req.Error) // also on a node that never began this backup
	}
	m := r.ringMember()
	if err != nil || req.Step == stepProbe || req.Step == stepCompact {
		id, _, _ := r.node.Store.Identity()
		line := adminapi.NodeBackup{Node: member.HexID(id), Client: r.node.Advertise, Name: req.Name, Step: req.Step, ID: req.ID, Reaches: reachedMembers(m)}
		r.takeTurn(req, &line)
		line.Compacting = engine.NewDisk(r.node.Store).Shrinking()
		if m != nil && m.Core() != nil {
			line.ClosedPartitions = m.Core().ClosedPartitions()
		}
		if err != nil {
			line.Stage, line.Error, line.Step = adminapi.BackupFailed, err.Error(), ""
		}
		return line
	}
	line, ok := r.line(req.Name)
	if !ok {
		line.Name, line.Stage, line.Error = req.Name, adminapi.BackupFailed, unknownBackupText
	}
	if line.Node == "" && req.ID != "" { // so that a restart can be told from silence
		id, _, _ := r.node.Store.Identity()
		line.Node = member.HexID(id)
	}
	if line.Step = req.Step; req.Step == stepResume {
		line.Reaches = reachedMembers(m)
	}
	return line
}

// askBackup asks all members, this node included, and waits for their answers.
func (r *Runner) askBackup(req adminapi.BackupRequest) (adminapi.BackupStatus, error) {
	p := adminapi.BackupStatus{Name: req.Name}
	m := r.ringMember()
	if m == nil {
		p.Nodes = append(p.Nodes, r.ownBackup(req))
		return p, nil
	}
	body, err := json.Marshal(req)
	if err != nil {
		return p, err
	}
	var own sync.WaitGroup // a step takes time, and all members take it at once
	own.Go(func() { p.Nodes = append(p.Nodes, r.ownBackup(req)) })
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
