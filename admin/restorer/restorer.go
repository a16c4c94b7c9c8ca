package restorer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"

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
	"github.com/rondokv/rondo/internal/stdx"
)

// Options are the parts of a node that a Restorer uses.
type Options struct {
	Log     *slog.Logger
	Self    object.NodeID
	Client  string // the node's address for clients
	Name    string // of the cluster
	Standby backup.Standby
	Storage repository.Options
	// Restoring has the fields Forget, States, Check, CheckRing and Adopt for every restore.
	Restoring backup.Restoring
	// Fit adapts the settings in a merged store to the new ring, and returns warnings. was is nil for a backup without a ring.
	Fit func(s *engine.Store, was, now *ring.Document) (warnings []string, err error)
	// DiskReserve returns the free space that a merge leaves on the disk.
	DiskReserve func() int64
	// These settings count only if the node has no ring.
	Replicas, PartitionSlots, Peers int
	Weight                          uint32

	// Serving returns the node's core, and its membership if it has one. The core is nil while the node starts.
	Serving func() (*cluster.Node, *member.Membership)
	// Continuous returns the present value of backup.continuous.
	Continuous func() bool
	// Obstacle returns why the node could not start with a new id; nil if it could.
	Obstacle func() error
	// Choose does the work of Standby.Choose.
	Choose func() error
	// Restart makes the node stop and start again. It must not block.
	Restart func()
}

// Restorer is a node's part in the restore of its ring. It is safe for concurrent use.
type Restorer struct {
	o       Options
	restart sync.Once

	steps   stdx.LongMutex // held during a step; guards the next four fields
	cancel  context.CancelFunc
	working sync.WaitGroup
	closed  bool
	fence   leasedFence

	mu   sync.Mutex
	last order // the last stepPrepare, stepMerge or stepReplay
	line adminapi.NodeRestore
}

// New returns a Restorer. Close it before the node's store.
func New(o Options) *Restorer {
	r := &Restorer{o: o, cancel: func() {}}
	r.fence.steps = &r.steps
	return r
}

// Close cancels a download, and waits for it.
func (r *Restorer) Close() {
	r.steps.Lock()
	defer r.steps.Unlock()
	r.closed = true
	r.fence.keep()
	r.stopWork()
}

func (r *Restorer) stopWork() {
	r.cancel()
	r.working.Wait()
}

// step is what one node asks of another.
type step string

const (
	stepProbe   step = "probe"   // say whether a restore may begin
	stepPrepare step = "prepare" // begin to download one member
	stepMerge   step = "merge"   // begin to merge the node's share from all members
	stepReplay  step = "replay"  // stepMerge with a Point
	stepPoll    step = "poll"
	stepFence   step = "fence" // refuse writes, unless the restore may replace keys
	stepUnfence step = "unfence"
	stepCheck   step = "check" // say whether the node may switch
	stepSwitch  step = "switch"
	stepCancel  step = "cancel"
)

// order is the body of ask.Restore.
type order struct {
	Step     step             `json:"step"`
	ID       string           `json:"id,omitempty"`
	Epoch    uint64           `json:"epoch,omitempty"` // of the running ring
	Replace  bool             `json:"replace,omitempty"`
	Location string           `json:"location,omitempty"`
	Backup   string           `json:"backup,omitempty"` // as repository.Backup.Ref returns it
	To       founding.Restore `json:"to,omitzero"`

	// Only for stepMerge and stepReplay: the new ring, with the present ids of the nodes.
	Shape   *ring.Founding `json:"shape,omitempty"`
	Nearest bool           `json:"nearest,omitempty"`

	Point *repository.Point `json:"point,omitempty"` // only for stepReplay
}

// Answer answers ask.Restore.
func (r *Restorer) Answer(_ object.NodeID, body []byte) ([]byte, error) {
	var o order
	if err := json.Unmarshal(body, &o); err != nil {
		return nil, fmt.Errorf("message about a restore: %w", err)
	}
	defer r.RestartIfSwitching() // a stopping node still sends its answers to other nodes
	return json.Marshal(r.obey(o))
}

// RestartIfSwitching restarts the node if a step has chosen the restored store.
func (r *Restorer) RestartIfSwitching() {
	if _, line := r.state(); line.Stage == adminapi.RestoreSwitching {
		r.restart.Do(r.o.Restart)
	}
}

// obey takes a step on this node, and returns the node's progress.
func (r *Restorer) obey(o order) adminapi.NodeRestore {
	r.steps.Lock()
	defer r.steps.Unlock()
	err := r.take(o)
	var line adminapi.NodeRestore
	if last, present := r.state(); last.ID == o.ID {
		line = present
	}
	if err != nil {
		line.Stage, line.Error = adminapi.RestoreFailed, err.Error()
	}
	line.Node, line.Client = member.HexID(r.o.Self), r.o.Client
	return line
}

// Downloading reports whether this node reads a backup for a restore.
func (r *Restorer) Downloading() bool {
	_, line := r.state()
	return line.Stage == adminapi.RestoreDownloading
}

func (r *Restorer) state() (order, adminapi.NodeRestore) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last, r.line
}

func (r *Restorer) update(change func(*adminapi.NodeRestore)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.line)
}

// take takes a step. REQUIRES: r.steps is held.
func (r *Restorer) take(o order) error {
	last, line := r.state()
	switch core, _ := r.o.Serving(); {
	case core == nil:
		return errors.New("the node is starting")
	case r.closed || line.Stage == adminapi.RestoreSwitching:
		return errors.New("the node is stopping")
	case o.Step == stepProbe:
		return r.allows(o)
	case o.Step == stepPrepare || o.Step == stepMerge || o.Step == stepReplay:
		return r.prepare(o)
	case o.Step == stepCancel && (o.ID == "" || last.ID == "" || o.ID == last.ID):
		r.fence.open()
		r.stopWork()
		r.update(func(l *adminapi.NodeRestore) { l.Stage, l.Error = adminapi.RestoreFailed, "the restore was cancelled" })
		return r.o.Standby.Discard()
	case o.ID == "" || o.ID != last.ID:
		return errors.New("the node has been restarted, or another restore has begun")
	case o.Step == stepPoll || line.Stage == adminapi.RestoreFailed:
		return nil
	case line.Stage != adminapi.RestoreReady:
		return errors.New("the node is still downloading")
	case o.Step == stepFence:
		if !last.Replace {
			r.fence.close(core.Fence())
		}
		return nil
	case o.Step == stepUnfence:
		r.fence.open()
		return nil
	case o.Step == stepCheck:
		return r.check(core, last)
	case o.Step == stepSwitch && !last.Replace && !r.fence.closed():
		return errors.New("the node has accepted writes again, because the switch came late")
	case o.Step == stepSwitch:
		return r.choose()
	}
	return fmt.Errorf("unknown step %q", o.Step)
}

// check is allows. Behind the fence it also finds the keys of transactions that were acknowledged before their rows were stored.
func (r *Restorer) check(core *cluster.Node, o order) error {
	if r.fence.closed() {
		ctx, cancel := context.WithTimeout(context.Background(), ask.Timeout)
		defer cancel()
		unreachable, err := core.SettleTransactions(ctx)
		if err != nil {
			return fmt.Errorf("look for keys: %w", err)
		} else if unreachable > 0 {
			return fmt.Errorf("look for keys: %d partitions have no majority", unreachable)
		}
	}
	return r.allows(o)
}

// allows returns why this node's data may not be replaced now; nil if it may.
func (r *Restorer) allows(o order) error {
	core, m := r.o.Serving()
	if m != nil && uint64(m.View().Document.Epoch) != o.Epoch {
		return errors.New("the ring has changed meanwhile")
	}
	if !o.Replace {
		if err := requireEmpty(core); err != nil {
			return err
		}
	}
	return r.o.Obstacle()
}

func requireEmpty(core *cluster.Node) error {
	for db := range object.DBCount {
		found, err := core.Keyspace().Stores(uint8(db))
		if err != nil {
			return fmt.Errorf("look for keys: %w", err)
		}
		if found {
			return errors.New("the cluster has keys, which the restore would delete. If that is intended, add --replace")
		}
	}
	return nil
}

// prepare begins the download, in place of any earlier restore.
func (r *Restorer) prepare(o order) error {
	seat, ok := o.To.Site.SeatOf(r.o.Self)
	if !ok {
		return errors.New("the node is not part of this restore")
	}
	from, work := "all", r.mergeShare
	if o.Step == stepPrepare {
		from, work = member.HexID(seat.Member), r.download
	}
	r.stopWork()
	r.mu.Lock()
	r.last, r.line = o, adminapi.NodeRestore{Stage: adminapi.RestoreDownloading, Member: from}
	r.mu.Unlock()
	r.o.Log.Info("restore", "backup", o.Backup, "member", from, "state", "downloading")
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	r.working.Go(func() {
		defer cancel()
		becomes, err := work(ctx, o)
		if err != nil {
			r.o.Log.Error("restore", "backup", o.Backup, "error", err)
			r.update(func(l *adminapi.NodeRestore) { l.Stage, l.Error = adminapi.RestoreFailed, err.Error() })
			return
		}
		r.o.Log.Info("restore", "backup", o.Backup, "state", "ready")
		r.update(func(l *adminapi.NodeRestore) { l.Stage, l.Becomes = adminapi.RestoreReady, member.HexID(becomes) })
	})
	return nil
}

// download prepares a store with the files of this node's member, and returns the node's new id.
func (r *Restorer) download(ctx context.Context, o order) (object.NodeID, error) {
	repo, err := repository.Open(ctx, o.Location, r.o.Storage)
	if err != nil {
		return 0, err
	}
	b, err := repo.Find(ctx, o.Backup)
	if err != nil {
		return 0, err
	}
	later, err := repo.LaterCatalog(ctx, b, nil)
	if err != nil {
		return 0, err
	}
	seat, _ := o.To.Site.SeatOf(r.o.Self)
	restoring := r.o.Restoring
	restoring.Later = later.Records
	restoring.To, restoring.Progress = o.To, func(_, _ int64) {}
	restoring.Download = func(dir string, overflow *backup.Overflow) error {
		return repo.Fetch(ctx, o.Backup, seat.Member, repository.Target{Dir: dir, Overflow: overflow, Progress: r.progress})
	}
	out, err := r.o.Standby.Prepare(ctx, restoring)
	if err != nil {
		return 0, err
	}
	r.warn(o, append(later.Warnings, out.Warnings...))
	return out.Node, nil
}

// warn logs warnings, and adds them to the node's progress.
func (r *Restorer) warn(o order, warnings []string) {
	for _, w := range warnings {
		r.o.Log.Warn("restore", "backup", o.Backup, "warning", w)
	}
	r.update(func(l *adminapi.NodeRestore) { l.Warnings = warnings })
}

func (r *Restorer) progress(done, all int64) {
	r.update(func(l *adminapi.NodeRestore) { l.Done, l.All = done, all })
}

// choose makes the next start use the prepared store. REQUIRES: r.steps is held.
func (r *Restorer) choose() error {
	if err := r.o.Choose(); err != nil {
		r.fence.open()
		return err
	}
	r.fence.keep()
	r.update(func(l *adminapi.NodeRestore) { l.Stage = adminapi.RestoreSwitching })
	return nil
}

// finish switches this node alone, to the store that it has prepared, perhaps before a restart. The node may have got keys since its
// check, so it checks again.
func (r *Restorer) finish(core *cluster.Node, replace bool) (adminapi.RestoreStatus, error) {
	r.steps.Lock()
	defer r.steps.Unlock()
	if last, present := r.state(); !replace && !last.Replace && present.Stage != adminapi.RestoreSwitching {
		r.fence.close(core.Fence())
		if err := requireEmpty(core); err != nil {
			r.fence.open()
			return adminapi.RestoreStatus{}, err
		}
	}
	line := adminapi.NodeRestore{Node: member.HexID(r.o.Self), Client: r.o.Client, Stage: adminapi.RestoreSwitching}
	return adminapi.RestoreStatus{Nodes: []adminapi.NodeRestore{line}}, r.choose()
}
