package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/datatype/object"
)

// ErrRolledBack is the reason to stop a node that was started from an old copy of its data directory.
var ErrRolledBack = errors.New("is an old copy: the cluster has purged deleted keys since it was made, and this node would bring them back")

// errStale is the reason to stop a node whose generation a peer has refused.
var errStale = errors.New("is an old copy: this node has run from a newer data directory since the copy was made")

// checkpointState is the name of the rollback.Record in the store.
const checkpointState = "checkpoint"

// saveRetry is the pause after the store has refused the record.
const saveRetry = time.Second

// Guard drives the node's rollback.Detector: it stores the checkpoints, answers the links and the repair rounds, and stops a node whose data
// directory is an old copy. It does nothing until the node is a member of a ring.
type Guard struct {
	self       object.NodeID
	store      Store
	dir        string
	acceptLoss bool
	log        *slog.Logger
	isMember   func(object.NodeID) bool
	stop       func(error)

	wake       chan struct{} // there is a record to save
	rolledBack atomic.Bool
	stale      atomic.Bool // unlike rolledBack, this verdict is not stored

	mu       sync.Mutex
	detector *rollback.Detector // nil: the node is no member
	warned   bool               // that an old copy serves
}

var (
	_ peer.Guard        = (*Guard)(nil)
	_ local.Checkpoints = (*Guard)(nil)
)

// start loads the record of a node that begins to serve in an epoch. It fails if an earlier start has found the node rolled back.
func (g *Guard) start(e ring.Epoch) error {
	o := rollback.Options{Node: g.self, Epoch: e, AcceptLoss: g.acceptLoss}
	b, err := g.store.LoadState(checkpointState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return fmt.Errorf("read the checkpoint: %w", err)
	}
	if err == nil && b != nil {
		o.Stored, err = rollback.ParseRecord(b)
	}
	if err != nil {
		g.log.Warn("the checkpoint is unreadable, so this start cannot check whether the data directory is an old copy", "error", err)
		o.AcceptLoss = true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.detector = rollback.New(o)
	g.rolledBack.Store(g.detector.RolledBack())
	g.wakeLocked()
	return g.Err()
}

// Err returns an error that wraps ErrRolledBack if the node was found rolled back, another error if a peer has refused its
// generation, and nil otherwise.
func (g *Guard) Err() error {
	switch {
	case g.rolledBack.Load():
	case g.stale.Load():
		return fmt.Errorf("data directory %s %w. Start the node from its newest directory. If that is lost: empty this directory, "+
			"and start the node with --replace %s. A copy for a staging cluster needs its own gossip-key", g.dir, errStale, HexID(g.self))
	default:
		return nil
	}
	return fmt.Errorf("data directory %s %w. Use its newest directory if you have it. To rebuild this node: empty its data directory, and start it with --replace %s. "+
		"If you are starting all nodes from snapshots, start each node once with --accept-data-loss", g.dir, ErrRolledBack, HexID(g.self))
}

// refuseStale is peer.Options.OnStale.
func (g *Guard) refuseStale() {
	if g.stale.CompareAndSwap(false, true) {
		g.stop(&Stop{g.Err()})
	}
}

// Reach implements local.Checkpoints. REQUIRES: the node is a member.
func (g *Guard) Reach(c rollback.Checkpoint) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.wakeLocked()
	return g.detector.Reach(c)
}

// Require implements local.Checkpoints. REQUIRES: the node is a member.
func (g *Guard) Require(c rollback.Checkpoint, mark object.HLC) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.wakeLocked()
	return g.detector.Require(c, mark)
}

// RequireOf implements local.Checkpoints. REQUIRES: the node is a member.
func (g *Guard) RequireOf(members []object.NodeID, c rollback.Checkpoint, mark object.HLC) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.wakeLocked()
	return g.detector.RequireOf(members, c, mark)
}

// Status implements peer.Guard. Only members get the status: rounds go on without a removed node, whose disk is not old for that.
func (g *Guard) Status(to object.NodeID) rollback.Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.detector == nil || !g.isMember(to) {
		return rollback.Status{}
	}
	return g.detector.StatusFor(to)
}

// Admit implements peer.Guard.
func (g *Guard) Admit(from object.NodeID, s rollback.Status) bool {
	g.mu.Lock()
	d := g.detector
	if d == nil {
		g.mu.Unlock()
		return true
	}
	d.Hear(s)
	if !g.isMember(from) {
		s = rollback.Status{}
	}
	admits, rolledBack, warns := d.AdmitsMember(from, s), d.RolledBack(), d.LossAccepted() && !g.warned
	g.warned = g.warned || warns
	g.wakeLocked()
	g.mu.Unlock()

	if warns {
		g.log.Warn("the data directory may be an old copy and is used all the same: keys that were deleted since may come back", "dir", g.dir)
	}
	if rolledBack && g.rolledBack.CompareAndSwap(false, true) {
		g.stop(&Stop{g.Err()})
	}
	return admits
}

func (g *Guard) wakeLocked() {
	if _, unsaved := g.detector.Unsaved(); unsaved {
		wake(g.wake)
	}
}

// run saves records until ctx ends. All rounds that wait at the same time share one sync.
func (g *Guard) run(ctx context.Context) {
	var retry <-chan time.Time
	for ended := false; !ended; {
		select {
		case <-ctx.Done():
			ended = true // a verdict may still have to be saved
		case <-g.wake:
		case <-retry:
		}
		err := g.save()
		switch {
		case err == nil:
			retry = nil
			continue
		case retry == nil:
			g.log.Warn("the checkpoint is not stored: deleted keys are not purged until it is", "error", err)
		}
		retry = time.After(saveRetry)
	}
}

func (g *Guard) save() error {
	var r rollback.Record
	unsaved := false
	g.mu.Lock()
	if g.detector != nil {
		g.detector.Retain(g.isMember)
		r, unsaved = g.detector.Unsaved()
	}
	g.mu.Unlock()
	if !unsaved {
		return nil
	}
	if err := g.store.SaveState(checkpointState, r.Append(nil)); err != nil {
		return err
	}
	if err := g.store.Sync(); err != nil {
		return err
	}
	g.mu.Lock()
	g.detector.Saved(r)
	g.mu.Unlock()
	return nil
}
