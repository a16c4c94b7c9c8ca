package backuprunner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

const (
	// beginTimeout is how long the leading node tries to write the first record.
	beginTimeout = 8 * time.Second
	// joinTimeout is how long a member checks the repository. It is below ask.Timeout, so that the cause of a failure reaches the user.
	joinTimeout = 4 * time.Second
)

// upload is this node's part of a backup to a repository.
type upload struct {
	*repository.Upload
	location  string
	automatic bool
	cancel    context.CancelCauseFunc // set when the backup begins
}

// beginCheckpoint notes the node's clock now, and again when end is called. It does nothing if up or core is nil.
func (up *upload) beginCheckpoint(core *cluster.Node) (end func()) {
	if up == nil || core == nil {
		return func() {}
	}
	c := &up.Checkpoint
	c.Taken.From, c.PartitionSlots = core.Now(), object.SlotCount/core.Ring().Partitions()
	return func() { c.Taken.To = max(c.Taken.From, core.Now()) }
}

// uploadOf returns the last backup, if it has that name and goes to a repository.
func (r *Runner) uploadOf(name string) *upload {
	r.mu.Lock()
	defer r.mu.Unlock()
	if name != "" && name != r.last.Name {
		return nil
	}
	return r.upload
}

// leadUpload begins a backup of all members to the repository req.To (docs/design/backup.md). extra is repository.Backup.Extra.
func (r *Runner) leadUpload(req adminapi.BackupRequest, extra bool) (p adminapi.BackupStatus, err error) {
	name, location := req.Name, req.To
	if l, _ := r.line(""); l.InProgress() {
		up := r.uploadOf(name)
		if up == nil || up.location != location {
			return p, inProgressError(l.Name)
		}
		p, err = r.askBackup(adminapi.BackupRequest{Name: name}) // the command came twice
		describeUpload(&p, up.Backup, location)
		return p, err
	}
	if p, err = r.askBackup(adminapi.BackupRequest{Name: name, Step: stepProbe, Automatic: req.Automatic}); err != nil {
		return p, err
	}
	record := r.newRecord(&p)
	record.Extra, record.Manual = extra, !req.Automatic
	record.Lineage = r.node.Lineage()
	repo, b, err := r.beginUpload(location, record)
	if err != nil {
		return p, fmt.Errorf("the backup has not begun: %w", err)
	}
	req.ID, req.Step = b.ID, stepProbe
	if p, err = r.joinAll(req, b); err != nil {
		repo.Abort(r.stop, b)
		return p, fmt.Errorf("the backup has not begun: %w", err)
	}
	p, err = r.leadSteps(req, p)
	if !slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Stage != adminapi.BackupFailed }) {
		repo.Abort(r.stop, b)
	}
	describeUpload(&p, b, location)
	return p, err
}

// newRecord returns the record of a backup of the members that have answered a probe.
func (r *Runner) newRecord(p *adminapi.BackupStatus) repository.Backup {
	b := repository.Backup{Name: p.Name, Began: r.now().UTC(), Cluster: r.node.ClusterName}
	m := r.ringMember()
	if m == nil {
		id, _, _ := r.node.Store.Identity()
		b.Ring, b.Members = member.HexID(id), []repository.Member{{Node: id, Name: r.node.Name, Client: r.node.Advertise}}
		return b
	}
	d, seen := m.View().Document, m.Gossip().View()
	b.Cluster, b.Ring = d.Name, d.Cluster
	for i := range d.Members {
		a := m.AddressesOf(&d.Members[i], seen)
		if _, answered := lineOf(p, member.HexID(a.ID)); answered {
			b.Members = append(b.Members, repository.Member{Node: a.ID, Name: a.Name, Client: a.Client})
		} else {
			b.Missing = append(b.Missing, repository.Member{Node: a.ID, Name: a.Name, Client: a.Client})
		}
	}
	return b
}

func lineOf(p *adminapi.BackupStatus, node string) (adminapi.NodeBackup, bool) {
	if i := slices.IndexFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Node == node }); i >= 0 {
		return p.Nodes[i], true
	}
	return adminapi.NodeBackup{}, false
}

func (r *Runner) beginUpload(location string, b repository.Backup) (*repository.Repository, repository.Backup, error) {
	if err := errors.Join(backup.CheckName(b.Name), r.checkOutside(location)); err != nil {
		return nil, b, err
	}
	ctx, cancel := context.WithTimeout(r.stop, beginTimeout)
	defer cancel()
	repo, err := repository.Create(ctx, location, r.node.Storage)
	if err == nil {
		b, err = repo.Begin(ctx, b)
	}
	return repo, b, err
}

// checkOutside refuses a repository in the data directory. It would be lost with the node, which might also refuse to start beside it.
func (r *Runner) checkOutside(location string) error {
	dir, err := filepath.Abs(r.node.Backup.Dir)
	if rel, relErr := filepath.Rel(dir, location); relErr == nil && filepath.IsLocal(rel) {
		return fmt.Errorf("the repository %s is inside the node's data directory: choose another place", location)
	}
	return err
}

// joinAll makes all members check the repository. It tries once more after a timeout, so that one slow reply does not cost a backup.
func (r *Runner) joinAll(req adminapi.BackupRequest, b repository.Backup) (p adminapi.BackupStatus, err error) {
	for range 2 {
		began := time.Now()
		if p, err = r.askBackup(req); err == nil {
			err = joinError(&p, b)
		}
		if err == nil || time.Since(began) < joinTimeout {
			break
		}
	}
	return p, err
}

// joinError returns nil if every member of a backup has confirmed that it can write to the repository.
func joinError(p *adminapi.BackupStatus, b repository.Backup) error {
	var errs []error
	for _, m := range b.Members {
		why := ""
		switch l, answered := lineOf(p, member.HexID(m.Node)); {
		case !answered:
			why = "it did not check the repository in time. Check its log, and its mount or its way to S3"
		case l.Error != "":
			why = l.Error
		default:
			continue
		}
		errs = append(errs, fmt.Errorf("node %s (%s): %s", member.HexID(m.Node), m.Client, why))
	}
	for _, m := range b.Missing {
		if _, answered := lineOf(p, member.HexID(m.Node)); answered {
			errs = append(errs, fmt.Errorf("node %s (%s) has just come back: run the command again", member.HexID(m.Node), m.Client))
		}
	}
	return errors.Join(errs...)
}

// joinUpload checks that this node sees the record that the leading node has written, and can write beside it.
func (r *Runner) joinUpload(req adminapi.BackupRequest) error {
	if l, _ := r.line(""); l.InProgress() {
		return inProgressError(l.Name)
	}
	if err := r.checkOutside(req.To); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.stop, joinTimeout)
	defer cancel()
	id, _, _ := r.node.Store.Identity()
	up := &upload{location: req.To, automatic: req.Automatic}
	repo, err := repository.Open(ctx, req.To, r.node.Storage)
	if err == nil {
		up.Upload, err = repo.Join(ctx, repository.Backup{Name: req.Name, ID: req.ID}.Ref(), id)
	}
	if errors.Is(err, repository.ErrNoRepository) || errors.Is(err, repository.ErrNotBegun) {
		advice := "Mount one shared directory at this path on all nodes"
		if repository.IsS3(req.To) {
			advice = "Give all nodes the same backup.endpoint"
		}
		return fmt.Errorf("%s is not shared: this node does not see the file that the first node has written there. %s", req.To, advice)
	} else if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.joined = up
	return nil
}

// uploadBackup makes a copy in the data directory, uploads it, and deletes it.
func (r *Runner) uploadBackup(ctx context.Context, up *upload, paused *pausedBackup) error {
	return r.inDataDir(func(dir string) error { return r.uploadFrom(ctx, dir, up, paused) })
}

// inDataDir calls do with a name of the directory that the store has locked.
func (r *Runner) inDataDir(do func(dir string) error) error {
	return engine.DirOf(r.node.Store).Do(r.node.Backup.Dir, do)
}

func (r *Runner) uploadFrom(ctx context.Context, dir string, up *upload, paused *pausedBackup) error {
	up.Rate, up.Source = r.node.BackupRate, backup.NewSource(r.node.Store)
	up.Progress = func(stored, uploaded int64) {
		r.update(func(l *adminapi.NodeBackup) { l.Done, l.Uploaded = stored, uploaded })
	}
	finished, err := up.Run(ctx, backup.Staging(dir), func() (*backup.Manifest, error) {
		m, err := r.takeBackup(ctx, up.Backup.Name, paused, up)
		if err == nil {
			r.update(func(l *adminapi.NodeBackup) { l.Stage, l.Done, l.All = adminapi.BackupUploading, 0, m.Bytes() })
		} else if paused != nil {
			paused.end(err) // transactions must not wait for the repository
		}
		return m, err
	})
	r.unstage()
	if up.Unreadable != nil {
		r.node.Log.Warn("files of earlier backups are unreadable, so this backup does not reuse them: run rondo backup verify", "cause", up.Unreadable)
	}
	switch {
	case errors.Is(err, repository.ErrChanged):
		return errors.Join(err, backup.ForgetChecksums(dir))
	case err != nil && r.stop.Err() != nil:
		return errors.New("the node is stopping")
	case finished:
		r.node.Log.Info("backup", "name", up.Backup.Name, "state", "finished", "to", up.location)
		_, err = r.askBackup(adminapi.BackupRequest{Name: up.Backup.Name, ID: up.Backup.ID, Step: stepFinished})
	}
	return err
}

// unstage deletes the local copy of an upload, which would keep overwritten data on the disk.
func (r *Runner) unstage() {
	if r.node.Backup.Dir == "" {
		return
	}
	if err := r.inDataDir(backup.Unstage); err != nil {
		r.node.Log.Warn("the local copy of a backup could not be deleted", "error", err)
	}
}

// describeUpload makes a status agree with the record of its backup, which says who must take part.
func describeUpload(p *adminapi.BackupStatus, b repository.Backup, location string) {
	p.To, p.ID = location, b.ID
	p.Finished = slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.ID == b.ID && l.Finished })
	var lines []adminapi.NodeBackup
	for _, m := range b.Members {
		l, answered := lineOf(p, member.HexID(m.Node))
		if !answered || l.ID != b.ID { // the node has died, and may have been restarted
			l = adminapi.NodeBackup{Node: member.HexID(m.Node), Client: m.Client, Name: b.Name, Stage: adminapi.BackupFailed, Error: nodeLostText}
			if l.Silent = !answered; p.Finished {
				l.Stage, l.Error = adminapi.BackupDone, ""
			}
		}
		lines = append(lines, l)
	}
	p.Nodes, p.Missing = lines, nil
	for _, m := range b.Missing {
		p.Missing = append(p.Missing, adminapi.NodeBackup{Node: member.HexID(m.Node), Client: m.Client})
	}
}

const nodeLostText = "the node does not answer, or was restarted during the backup"
