package backuprunner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/backup/schedule"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// scheduleTick is the pause between two decisions. A decision by itself sends no message and no request.
	scheduleTick = time.Second
	// settleTime lets a new setting reach all members, since a backup begins a range only if they archive already.
	settleTime = 3 * time.Second
	// memberPatience is how long a backup waits for members that are down or starting.
	memberPatience = 10 * time.Second
	// surveyPause is the time between two readings of an unchanged repository.
	surveyPause = 30 * time.Minute
	// calmTime is how long a backup must have helped, before the next backup may follow quickly again.
	calmTime = 5 * time.Minute
	// followSilence is how long the members may stay silent before their backup counts as failed.
	followSilence = 15 * time.Second
)

// RunSchedule makes the automatic backups and prunes until ctx ends, whenever this node leads them (docs/design/backup.md#the-schedule).
// stalled reports whether no range takes new writes. Neither function may block. REQUIRES: the node serves.
func (r *Runner) RunSchedule(ctx context.Context, settings func() schedule.Settings, stalled func() bool) {
	var s *scheduler
	var pruning pruner
	defer pruning.stop()
	for stdx.Sleep(ctx, scheduleTick) == nil {
		problem, wanted := "", settings()
		switch leads, allUp := r.leadsSchedule(); {
		case !leads || wanted == schedule.Settings{}:
			pruning.stop()
			s = nil
		case s == nil || s.settings != wanted:
			pruning.stop()
			s = &scheduler{runner: r, settings: wanted, since: time.Now(), stalled: stalled, pruning: &pruning}
		case time.Since(s.since) >= settleTime:
			s.view.AllUp = allUp
			s.tick(ctx)
			problem = s.problem()
		}
		r.problem.Store(&problem)
	}
}

// leadsSchedule reports whether this node is the live member with the lowest id, and whether all members are alive.
func (r *Runner) leadsSchedule() (leads, allUp bool) {
	m := r.ringMember()
	if m == nil || m.Gone() {
		return r.node.Standalone, true
	}
	leads, allUp = true, true
	for _, other := range m.View().Ring.Members() {
		id := object.NodeID(other.ID)
		alive := id == m.Self() || m.Alive(id)
		leads, allUp = leads && (id >= m.Self() || !alive), allUp && alive
	}
	return leads, allUp
}

// scheduler is the state of the leading node. The next leader needs none of it, because the repository shows what is due.
type scheduler struct {
	runner   *Runner
	settings schedule.Settings
	stalled  func() bool
	since    time.Time
	pruning  *pruner

	view     schedule.View
	own      repository.Backup      // the record that a backup would have now, without a name
	repo     *repository.Repository // nil if the location has no repository yet
	surveyed time.Time              // zero: the view is out of date
	noticed  string                 // the id of the last finished backup that the view has
	shared   bool                   // the repository has a finished backup of another cluster

	reading, backups, prunes attempts
	repeats                  schedule.Retry // of backups that succeed, but stay due
	backedUp, dueSince       time.Time
	obstacle, pruneObstacle  string // why the due backup or prune waits
}

// attempts has the failures of one kind of job since its last success.
type attempts struct {
	schedule.Retry
	failure error
}

func (a *attempts) allowed() bool { return a.Wait(time.Now()) == 0 }

// note records and logs the result of a job.
func (s *scheduler) note(ctx context.Context, a *attempts, job string, err error) {
	switch {
	case err == nil:
		*a = attempts{}
	case ctx.Err() == nil && !errors.Is(err, errPreempted):
		a.failure = err
		a.Tried(time.Now())
		s.runner.node.Log.Error("an automatic backup or prune has failed", "job", job, "error", err, "retry", a.Wait(time.Now()).Round(time.Second))
	}
}

// tick makes a backup, or begins a prune. A prune begins before a scheduled backup, which may be due all the time.
func (s *scheduler) tick(ctx context.Context) {
	if result, ended := s.pruning.collect(); ended {
		s.notePrune(ctx, result)
	}
	if last, _ := s.runner.line(""); last.Finished && last.ID != s.noticed {
		s.noticed, s.surveyed = last.ID, time.Time{}
	}
	if time.Since(s.surveyed) >= surveyPause && !s.survey(ctx) {
		return
	}
	reason := s.due()
	if reason == schedule.NotDue {
		if s.backups, s.dueSince, s.obstacle = (attempts{}), (time.Time{}), ""; time.Since(s.backedUp) >= calmTime {
			s.repeats = schedule.Retry{}
		}
	} else if s.dueSince.IsZero() {
		s.dueSince = time.Now()
	}
	backUp := reason != schedule.NotDue && s.backups.allowed() && (reason == schedule.Scheduled || s.repeats.Wait(time.Now()) == 0)
	_, expired := s.settings.Expired(s.view)
	if !expired {
		s.prunes, s.pruneObstacle = attempts{}, ""
	}
	prune := expired && s.pruning.idle() && s.prunes.allowed() && s.membersAllowPrune()
	if backUp && (reason != schedule.Scheduled || !prune) && s.membersReady(reason) {
		s.backUp(ctx)
	} else if prune {
		s.prune(ctx)
	}
}

// due brings the view up to the present, without reading the repository.
func (s *scheduler) due() schedule.Reason {
	s.view.Now, s.view.Stalled = s.runner.now(), s.stalled()
	return s.settings.Due(s.view)
}

// survey reads the repository, and reports whether that has worked.
func (s *scheduler) survey(ctx context.Context) bool {
	if s.surveyed = (time.Time{}); !s.reading.allowed() {
		return false
	}
	err := s.read(ctx)
	s.note(ctx, &s.reading, "read the repository", err)
	if err == nil {
		s.surveyed = time.Now()
	} else if ctx.Err() == nil && s.view.Ring != "" && s.due() != schedule.NotDue {
		s.runner.history.failed()
	}
	return err == nil
}

func (s *scheduler) read(ctx context.Context) (err error) {
	node, own := &s.runner.node, s.runner.newRecord(new(adminapi.BackupStatus))
	if node.BackupTo == "" {
		return errors.New("backup.to is not set on this node")
	}
	var found []repository.Backup
	s.repo, err = repository.Open(ctx, node.BackupTo, node.Storage)
	if err == nil {
		found, err = s.repo.List(ctx)
	} else if errors.Is(err, repository.ErrNoRepository) {
		if !repository.IsS3(node.BackupTo) && (s.settings.Continuous || s.runner.history.lastSuccess.Load() != 0) {
			return errors.New("the directory in backup.to has no repository. Mount it, or run rondo admin backup to begin a new repository")
		}
		err = nil
	}
	if err != nil {
		return err
	}
	own.Lineage = node.Lineage()
	s.see(own, found)
	return nil
}

// see makes the view of a cluster from all backups in its repository.
func (s *scheduler) see(own repository.Backup, found []repository.Backup) {
	s.own = own
	s.view.Ring, s.view.Backups, s.shared = own.Ring, nil, false
	line := repository.LineOf(own, found)
	for _, b := range found {
		ofLine := line.Has(b) && (!s.runner.node.Keyless || sharesAddress(b, own))
		if ofLine {
			s.view.Backups = append(s.view.Backups, scheduled(b))
		}
		s.shared = s.shared || b.Finished && (!ofLine || b.Ring != own.Ring)
	}
}

// sharesAddress reports whether two backups have a member's address in common. Without a key, nothing else tells a cluster from a copy of its disks.
func sharesAddress(a, b repository.Backup) bool {
	others := slices.Concat(b.Members, b.Missing)
	return slices.ContainsFunc(slices.Concat(a.Members, a.Missing), func(m repository.Member) bool {
		return slices.ContainsFunc(others, func(other repository.Member) bool { return m.Client == other.Client })
	})
}

func scheduled(b repository.Backup) schedule.Backup {
	taken := b.Began
	if b.Taken.To != 0 {
		taken = repository.TimeOf(b.Taken.To.Add(1))
	}
	return schedule.Backup{
		Ref: b.Ref(), Ring: b.Ring, Began: b.Began, Taken: taken,
		Finished: b.Finished, Running: b.Running, Partial: len(b.Missing) > 0, Damaged: b.Damage != "",
		Settled: !b.Automatic() && b.Taken.To == 0,
	}
}

// membersReady reports whether a backup can begin. If it cannot, and that may last, it sets the obstacle.
func (s *scheduler) membersReady(reason schedule.Reason) bool {
	m := s.runner.ringMember()
	if m != nil && m.View().Document.Stage != ring.Stable {
		s.obstacle = "the ring change has ended"
		return false
	}
	// An empty cluster is usually about to be restored. Its own backup would become the latest backup.
	step := stepIdle
	if reason == schedule.First && s.shared {
		step = stepKeys
	}
	p, err := s.runner.askBackup(adminapi.BackupRequest{Step: step, Automatic: true})
	busy, late, empty := err != nil, len(p.Missing) > 0, true
	for _, l := range p.Nodes {
		busy, late, empty = busy || l.Busy, late || l.Starting, empty && l.Empty
	}
	switch s.obstacle = ""; {
	case busy, late && time.Since(s.dueSince) < memberPatience:
	case empty:
		s.obstacle = "the cluster has a key, because the repository has backups that you may want to restore"
	case majorityError(m, &p) != nil:
		s.obstacle = "most replicas of each partition are up"
	default:
		return true
	}
	return false
}

// backUp makes a backup, if a fresh view still asks for one.
func (s *scheduler) backUp(ctx context.Context) {
	if !s.survey(ctx) {
		return
	}
	reason := s.due()
	if reason == schedule.NotDue {
		return
	}
	name := repository.AutomaticName(s.view.Now)
	err := s.runner.backupTurn.run(ctx, func(ctx context.Context) error {
		s.runner.node.Log.Info("an automatic backup begins", "name", name, "reason", string(reason))
		return s.runner.leadAutomatic(ctx, name, reason)
	})
	s.note(ctx, &s.backups, "backup", err)
	if s.surveyed = (time.Time{}); err != nil {
		return
	}
	if s.dueSince = (time.Time{}); reason != schedule.Scheduled {
		s.backedUp = time.Now()
		s.repeats.Tried(s.backedUp)
	}
}

// leadAutomatic makes a backup to backup.to, and follows it to its end.
func (r *Runner) leadAutomatic(ctx context.Context, name string, reason schedule.Reason) error {
	if r.leadCompaction(ctx, true); ctx.Err() != nil {
		return ctx.Err()
	}
	p, err := r.leadUpload(adminapi.BackupRequest{Name: name, To: r.node.BackupTo, Automatic: true}, reason != schedule.Scheduled)
	up := r.uploadOf(name)
	if err == nil && up == nil {
		err = uploadFailure(&p)
	}
	if err != nil {
		if ctx.Err() == nil {
			r.history.failed()
		}
		return err
	}
	err = followUpload(ctx, p, func() (adminapi.BackupStatus, error) {
		p, err := r.askBackup(adminapi.BackupRequest{Name: name, ID: up.Backup.ID})
		describeUpload(&p, up.Backup, up.location)
		return p, err
	})
	if own, _ := r.line(name); err != nil && ctx.Err() == nil && own.Stage != adminapi.BackupFailed { // else this node has counted the failure
		r.history.failed()
	}
	return err
}

// followUpload polls a backup until it has finished or failed. It gives up on a member that hangs so that it cannot be cancelled.
func followUpload(ctx context.Context, p adminapi.BackupStatus, poll func() (adminapi.BackupStatus, error)) (err error) {
	var w progressWatch
	for heard := time.Now(); err == nil && !p.Finished; {
		if i := slices.IndexFunc(p.Nodes, adminapi.NodeBackup.InProgress); i >= 0 {
			if heard = time.Now(); w.idle(p.Nodes[i]) >= stuckAfter+stuckGrace {
				return fmt.Errorf("node %s (%s): %w", p.Nodes[i].Node, p.Nodes[i].Client, errStuck)
			}
		} else if !slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Silent }) || time.Since(heard) > followSilence {
			return uploadFailure(&p)
		}
		if err = stdx.Sleep(ctx, scheduleTick/2); err == nil {
			p, err = poll()
		}
	}
	return err
}

// uploadFailure returns the error of the first member that has failed.
func uploadFailure(p *adminapi.BackupStatus) error {
	for _, l := range p.Nodes {
		if l.Error != "" {
			return fmt.Errorf("node %s (%s): %s", l.Node, l.Client, l.Error)
		}
	}
	return errors.New("no member has finished the backup")
}

// membersAllowPrune reports whether a prune can begin. It cannot while a restore may read an expired backup.
func (s *scheduler) membersAllowPrune() bool {
	p, err := s.runner.askBackup(adminapi.BackupRequest{Step: stepPrune, Automatic: true})
	s.pruneObstacle = keepObstacle(&p, s.settings.Keep)
	return err == nil && s.pruneObstacle == "" && !slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Busy })
}

// keepObstacle returns why the answers to stepPrune do not confirm the leader's backup.keep; "" if they do.
// A leader that was down or cut off may have missed a CONFIG SET. That command has reached a majority, so every majority knows of it.
func keepObstacle(p *adminapi.BackupStatus, keep time.Duration) string {
	confirmed := 0
	for _, l := range p.Nodes {
		switch {
		case l.Starting:
		case l.KeepMs != keep.Milliseconds():
			return "all nodes have the same backup.keep"
		default:
			confirmed++
		}
	}
	if 2*confirmed <= len(p.Nodes)+len(p.Missing) {
		return "most nodes are up"
	}
	return ""
}

// prune begins to delete the backups that have expired in a fresh view.
func (s *scheduler) prune(ctx context.Context) {
	if !s.survey(ctx) {
		return
	}
	refs, expired := s.settings.Expired(s.view)
	if !expired {
		return
	}
	runner, repo, own := s.runner, s.repo, s.own
	policy := repository.Policy{Names: refs, Owner: &own}
	s.pruning.start(ctx, func(ctx context.Context) (result pruneResult) {
		result.err = runner.pruneTurn.run(ctx, func(ctx context.Context) error {
			done, err := repo.Prune(ctx, policy)
			if err == nil {
				runner.node.Log.Info("old backups are pruned", "backups", len(done.Deleted), "files", done.Files, "bytes", done.Bytes)
			}
			result.deleted = len(done.Deleted)
			return err
		})
		return result
	})
}

func (s *scheduler) notePrune(ctx context.Context, result pruneResult) {
	if result.err == nil && result.deleted == 0 { // by the storage's clock, a leftover may still be running
		s.prunes.Tried(time.Now())
	} else {
		s.note(ctx, &s.prunes, "prune", result.err)
	}
	s.surveyed = time.Time{}
}

// problem returns adminapi.NodeStats.BackupProblem.
func (s *scheduler) problem() string {
	var sentences []string
	if s.obstacle != "" {
		sentences = append(sentences, "The automatic backup waits until "+s.obstacle+".")
	}
	if s.pruneObstacle != "" {
		sentences = append(sentences, "The automatic prune waits until "+s.pruneObstacle+".")
	}
	failed := func(what string, a *attempts) {
		if a.failure != nil {
			why := repository.PublicText(a.failure, s.runner.node.BackupTo)
			sentences = append(sentences, fmt.Sprintf("%s: %s. The next attempt is in %v.", what, why, a.Wait(time.Now()).Round(time.Second)))
		}
	}
	failed("The schedule cannot read the backup repository", &s.reading)
	failed("The automatic backup has failed", &s.backups)
	failed("The automatic prune has failed", &s.prunes)
	return strings.Join(sentences, " ")
}

// Problem returns why an automatic backup or prune waits or has failed. It is empty on a node that does not lead them.
func (r *Runner) Problem() string {
	if problem := r.problem.Load(); problem != nil {
		return *problem
	}
	return ""
}
