package adminhttp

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
func (b *backups) uploadOf(name string) *upload {
	b.mu.Lock()
	defer b.mu.Unlock()
	if name != "" && name != b.last.Name {
		return nil
	}
	return b.upload
}

// leadUpload begins a backup of all members to the repository req.To (docs/design/backup.md). extra is repository.Backup.Extra.
func (api *API) leadUpload(req adminapi.BackupRequest, extra bool) (p adminapi.BackupStatus, err error) {
	name, location := req.Name, req.To
	if l, _ := api.backups.line(""); l.InProgress() {
		up := api.backups.uploadOf(name)
		if up == nil || up.location != location {
			return p, inProgressError(l.Name)
		}
		p, err = api.askBackup(adminapi.BackupRequest{Name: name}) // the command came twice
		describeUpload(&p, up.Backup, location)
		return p, err
	}
	if p, err = api.askBackup(adminapi.BackupRequest{Name: name, Step: stepProbe, Automatic: req.Automatic}); err != nil {
		return p, err
	}
	record := api.newRecord(&p)
	record.Extra = extra
	repo, b, err := api.beginUpload(location, record)
	if err != nil {
		return p, fmt.Errorf("the backup has not begun: %w", err)
	}
	req.ID, req.Step = b.ID, stepProbe
	if p, err = api.joinAll(req, b); err != nil {
		repo.Abort(api.backups.stop, b)
		return p, fmt.Errorf("the backup has not begun: %w", err)
	}
	p, err = api.leadSteps(req, p)
	if !slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Stage != adminapi.BackupFailed }) {
		repo.Abort(api.backups.stop, b)
	}
	describeUpload(&p, b, location)
	return p, err
}

// newRecord returns the record of a backup of the members that have answered a probe.
func (api *API) newRecord(p *adminapi.BackupStatus) repository.Backup {
	b := repository.Backup{Name: p.Name, Began: api.Now().UTC(), Cluster: api.node.ClusterName}
	_, m := api.progress()
	if m == nil {
		id, _, _ := api.node.Store.Identity()
		b.Ring, b.Members = member.HexID(id), []repository.Member{{Node: id, Name: api.node.Description.Name, Client: api.node.Advertise}}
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

func (api *API) beginUpload(location string, b repository.Backup) (*repository.Repository, repository.Backup, error) {
	if err := errors.Join(backup.CheckName(b.Name), api.checkOutside(location)); err != nil {
		return nil, b, err
	}
	ctx, cancel := context.WithTimeout(api.backups.stop, beginTimeout)
	defer cancel()
	repo, err := repository.Create(ctx, location, api.node.Storage)
	if err == nil {
		b, err = repo.Begin(ctx, b)
	}
	return repo, b, err
}

// checkOutside refuses a repository in the data directory. It would be lost with the node, which might also refuse to start beside it.
func (api *API) checkOutside(location string) error {
	dir, err := filepath.Abs(api.node.Backup.Dir)
	if rel, relErr := filepath.Rel(dir, location); relErr == nil && filepath.IsLocal(rel) {
		return fmt.Errorf("the repository %s is inside the node's data directory: choose another place", location)
	}
	return err
}

// joinAll makes all members check the repository. It tries once more after a timeout, so that one slow reply does not cost a backup.
func (api *API) joinAll(req adminapi.BackupRequest, b repository.Backup) (p adminapi.BackupStatus, err error) {
	for range 2 {
		began := time.Now()
		if p, err = api.askBackup(req); err == nil {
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
func (api *API) joinUpload(req adminapi.BackupRequest) error {
	b := api.backups
	if l, _ := b.line(""); l.InProgress() {
		return inProgressError(l.Name)
	}
	if err := api.checkOutside(req.To); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(b.stop, joinTimeout)
	defer cancel()
	id, _, _ := api.node.Store.Identity()
	up := &upload{location: req.To, automatic: req.Automatic}
	repo, err := repository.Open(ctx, req.To, api.node.Storage)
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
	b.mu.Lock()
	defer b.mu.Unlock()
	b.joined = up
	return nil
}

// uploadBackup makes a copy in the data directory, uploads it, and deletes it.
func (api *API) uploadBackup(ctx context.Context, up *upload, paused *pausedBackup) error {
	return api.inDataDir(func(dir string) error { return api.uploadFrom(ctx, dir, up, paused) })
}

// inDataDir calls do with a name of the directory that the store has locked.
func (api *API) inDataDir(do func(dir string) error) error {
	return engine.DirOf(api.node.Store).Do(api.node.Backup.Dir, do)
}

func (api *API) uploadFrom(ctx context.Context, dir string, up *upload, paused *pausedBackup) error {
	b := api.backups
	up.Rate, up.Source = api.node.BackupRate, backup.NewSource(api.node.Store)
	up.Progress = func(stored, uploaded int64) {
		b.update(func(l *adminapi.NodeBackup) { l.Done, l.Uploaded = stored, uploaded })
	}
	finished, err := up.Run(ctx, backup.Staging(dir), func() (*backup.Manifest, error) {
		m, err := api.takeBackup(ctx, up.Backup.Name, paused, up)
		if err == nil {
			b.update(func(l *adminapi.NodeBackup) { l.Stage, l.Done, l.All = adminapi.BackupUploading, 0, m.Bytes() })
		} else if paused != nil {
			paused.end(err) // transactions must not wait for the repository
		}
		return m, err
	})
	api.unstage()
	switch {
	case errors.Is(err, repository.ErrChanged):
		return errors.Join(err, backup.ForgetChecksums(dir))
	case err != nil && b.stop.Err() != nil:
		return errors.New("the node is stopping")
	case finished:
		api.node.Log.Info("backup", "name", up.Backup.Name, "state", "finished", "to", up.location)
		_, err = api.askBackup(adminapi.BackupRequest{Name: up.Backup.Name, ID: up.Backup.ID, Step: stepFinished})
	}
	return err
}

// unstage deletes the local copy of an upload, which would keep overwritten data on the disk.
func (api *API) unstage() {
	if api.node.Backup.Dir == "" {
		return
	}
	if err := api.inDataDir(backup.Unstage); err != nil {
		api.node.Log.Warn("the local copy of a backup could not be deleted", "error", err)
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
