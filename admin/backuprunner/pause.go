package backuprunner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/stdx"
)

// The node that gets the admin command leads all members through these steps (docs/design/transactions.md). A step begins when every member
// has done the step before.
const (
	stepProbe  = "probe"  // checks the repository, if there is one
	stepPause  = "pause"  // begins the backup, and pauses transactions
	stepQuiet  = "quiet"  // waits until the rows of all transactions are stored
	stepCopy   = "copy"   // fixes the content of the checkpoint, and copies no file
	stepResume = "resume" // ends the pause, and fails if the pause did not hold
	stepFinish = "finish" // lets the copying of files begin, or discards the backup

	stepCompact  = "compact"  // precedes the other steps, and begins engine.Disk.Shrink
	stepFinished = "finished" // comes from the member that has written the record to the repository
)

const (
	// pauseLease is when a pause ends by itself. It is below ask.Timeout, so that a step which waits for it still gets its answer.
	pauseLease = 4 * time.Second
	// stepPatience is how long a node waits for the next step.
	stepPatience = 20 * time.Second
	// compactPoll is how often the members are asked whether they still compact.
	compactPoll = 100 * time.Millisecond
)

// leadCompaction waits until the members that are short of disk space have freed their dead rows, which the backup would keep.
func (r *Runner) leadCompaction(ctx context.Context, automatic bool) {
	if l, _ := r.line(""); l.InProgress() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, adminapi.CompactTimeout)
	defer cancel()
	defer context.AfterFunc(r.stop, cancel)()
	for step := stepCompact; ctx.Err() == nil; step = stepProbe {
		p, err := r.askBackup(adminapi.BackupRequest{Step: step, Automatic: automatic})
		if err != nil || !slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Compacting }) {
			return
		}
		_ = stdx.Sleep(ctx, compactPoll) // the loop ends with ctx
	}
}

// leadBackup begins a local backup of all members.
func (r *Runner) leadBackup(name string) (adminapi.BackupStatus, error) {
	if l, _ := r.line(name); l.Name == name && l.ID == "" && l.InProgress() {
		return r.askBackup(adminapi.BackupRequest{Name: name}) // the command came twice
	}
	p, err := r.askBackup(adminapi.BackupRequest{Name: name, Step: stepProbe})
	if err != nil {
		return p, err
	}
	return r.leadSteps(adminapi.BackupRequest{Name: name}, p)
}

// leadSteps makes all members begin the backup of req. It pauses transactions if p, the answer to a probe, shows that all live members can
// take part. Otherwise each member runs barriers.
func (r *Runner) leadSteps(req adminapi.BackupRequest, p adminapi.BackupStatus) (begun adminapi.BackupStatus, err error) {
	name, down := req.Name, p.Missing
	m := r.ringMember()
	why := cmp.Or(stepError(&p, stepProbe, down), majorityError(m, &p))
	pauses := why == nil && len(p.Nodes) > 1
	if pauses && majorityError(m, closedAsMissing(&p)) != nil { // the pause still protects the other partitions
		why = errors.New("nodes cannot open some partitions")
	}
	if why != nil {
		r.node.Log.Warn("the backup may contain a part of a transaction", "reason", why)
		defer func() { begun.Unpaused = why.Error() }()
	}
	if !pauses {
		return r.askBackup(adminapi.BackupRequest{Name: name, ID: req.ID, Begin: true})
	}
	finish, began := adminapi.BackupRequest{Name: name, ID: req.ID, Step: stepFinish}, time.Now()
	for _, step := range []string{stepPause, stepQuiet, stepCopy, stepResume} {
		if p, err = r.askBackup(adminapi.BackupRequest{Name: name, ID: req.ID, Step: step}); err == nil {
			err = stepError(&p, step, down)
		}
		if err != nil {
			finish.Error = err.Error()
			break
		}
	}
	r.node.Log.Info("backup", "name", name, "state", "pause over", "took", time.Since(began))
	return r.askBackup(finish)
}

// majorityError returns nil if the members that have answered are a majority of each partition. Other registers could never become empty.
func majorityError(m *member.Membership, p *adminapi.BackupStatus) error {
	if len(p.Missing) == 0 {
		return nil
	}
	r := m.View().Ring
	for partition := range r.Partitions() {
		owners, answers := r.PreferenceList(ring.Partition(partition)), 0
		for _, id := range owners {
			if _, answered := lineOf(p, member.HexID(object.NodeID(id))); answered {
				answers++
			}
		}
		if 2*answers <= len(owners) {
			return fmt.Errorf("partition %d has no majority", partition)
		}
	}
	return nil
}

// closedAsMissing counts the members with closed partitions as missing, because they cannot see all their registers.
func closedAsMissing(p *adminapi.BackupStatus) *adminapi.BackupStatus {
	counted := &adminapi.BackupStatus{Missing: slices.Clone(p.Missing)}
	for _, l := range p.Nodes {
		if l.ClosedPartitions > 0 {
			counted.Missing = append(counted.Missing, l)
		} else {
			counted.Nodes = append(counted.Nodes, l)
		}
	}
	return counted
}

// reachedMembers returns adminapi.NodeBackup.Reaches. m may be nil.
func reachedMembers(m *member.Membership) int {
	reached := 1
	if m == nil {
		return reached
	}
	for _, other := range m.View().Ring.Members() {
		if id := object.NodeID(other.ID); id != m.Self() && m.Alive(id) {
			reached++
		}
	}
	return reached
}

// stepError returns nil if every member has done a step, except those that were down at the probe. No node may reach such a member before
// or after the pause: it is not paused, and could commit transactions with that node's vote.
func stepError(p *adminapi.BackupStatus, step string, down []adminapi.NodeBackup) error {
	for _, l := range p.Missing {
		if !slices.ContainsFunc(down, func(d adminapi.NodeBackup) bool { return d.Node == l.Node }) {
			return fmt.Errorf("node %s did not answer: check rondo admin ring status, and make another backup", l.Node)
		}
	}
	for _, l := range p.Nodes {
		if len(down) > 0 && l.Step == step && (step == stepProbe || step == stepResume) && l.Reaches != len(p.Nodes)+len(p.Missing)-len(down) {
			return fmt.Errorf("node %s does not confirm that node %s is down: make another backup", l.Node, down[0].Node)
		}
	}
	if i := slices.IndexFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Step != step }); i >= 0 {
		return fmt.Errorf("stopped by node %s: %s", p.Nodes[i].Node, p.Nodes[i].Error)
	}
	return nil
}

// takeStep does a step on this node.
func (r *Runner) takeStep(req adminapi.BackupRequest) error {
	switch req.Step {
	case stepCompact:
		engine.NewDisk(r.node.Store).Shrink()
		return nil
	case stepProbe:
		if req.To != "" {
			return r.joinUpload(req)
		}
		return nil
	case stepPause:
		m := r.ringMember()
		if m == nil {
			return errors.New("the node is not in a ring")
		}
		run := &pausedBackup{core: m.Core(), steps: make(chan adminapi.BackupRequest), done: make(chan struct{}), ended: make(chan struct{})}
		if err := r.beginBackup(req, run); err != nil {
			return err
		}
	}
	run := r.pausedRun(req.Name)
	if run == nil {
		return errors.New(unknownBackupText)
	}
	select {
	case run.steps <- req:
	case <-run.ended:
		return run.err
	}
	select {
	case <-run.done:
		return nil
	case <-run.ended:
		return run.err
	}
}

// pausedRun returns the last backup, if it has that name and pauses transactions.
func (r *Runner) pausedRun(name string) *pausedBackup {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last.Name != name {
		return nil
	}
	return r.paused
}

// pausedBackup lets the goroutine that makes a backup follow the steps.
type pausedBackup struct {
	core  *cluster.Node
	pause *cluster.Pause // nil: transactions run

	steps chan adminapi.BackupRequest
	done  chan struct{} // the step that was taken last is done
	ended chan struct{} // closed when no more steps are taken
	err   error         // why; it is set before that
}

// beforeCopy implements backup.Taking.Settle.
func (r *pausedBackup) beforeCopy(ctx context.Context) error {
	if err := r.await(ctx, stepPause); err != nil {
		return err
	}
	r.pause = r.core.PauseTransactions(pauseLease)
	if err := r.next(ctx, stepQuiet); err != nil {
		return err
	}
	if err := r.pause.AwaitQuiet(ctx); err != nil {
		return fmt.Errorf("%w: check rondo admin ring status, and make another backup", err)
	}
	if err := r.next(ctx, stepCopy); err != nil {
		return err
	}
	r.pause.Copying()
	return nil
}

// whenFixed implements backup.Taking.Confirm.
func (r *pausedBackup) whenFixed(ctx context.Context) error {
	if err := r.next(ctx, stepResume); err != nil {
		return err
	}
	if err := r.pause.Kept(); err != nil {
		return fmt.Errorf("the pause of transactions did not hold, since %w: make another backup, if possible under less load", err)
	}
	r.resume()
	if err := r.next(ctx, stepFinish); err != nil {
		return err
	}
	r.end(nil)
	return nil
}

// next reports the last step as done, and waits for the given one.
func (r *pausedBackup) next(ctx context.Context, step string) error {
	r.done <- struct{}{} // takeStep waits for it
	return r.await(ctx, step)
}

func (r *pausedBackup) await(ctx context.Context, step string) error {
	select {
	case req := <-r.steps:
		switch {
		case req.Error != "":
			return errors.New(req.Error)
		case req.Step != step:
			return fmt.Errorf("the step %q came in place of %q: make one backup at a time", req.Step, step)
		}
		return nil
	case <-time.After(stepPatience):
		return errors.New("the node that got the command has stopped answering: make another backup")
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *pausedBackup) resume() {
	if r.pause != nil {
		r.pause.End()
		r.pause = nil
	}
}

// end takes no more steps. Only its first call counts.
func (r *pausedBackup) end(err error) {
	select {
	case <-r.ended:
	default:
		r.resume()
		r.err = err
		close(r.ended)
	}
}
