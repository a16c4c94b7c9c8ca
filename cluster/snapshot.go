package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/snapshot"
	"github.com/rondokv/rondo/datatype/object"
)

// openSnapshots connects package snapshot to the node.
func (n *Node) openSnapshots(ctx context.Context, o *Options) {
	disks := o.Disks
	n.snapshots = snapshot.NewHolder(ctx, snapshot.Options{
		ID: n.id, Asks: n.asks, Ring: n.Ring, Now: n.clock.Read, Reachable: n.view.Reachable, Sick: n.view.AnnouncesSickness,
		DiskFull:   func() bool { return disks.Full(n.id) },
		Background: n.store.Background, HoldFlushes: n.flushGate.hold, Copy: n.copyStore,
		Pause: func(lease time.Duration) snapshot.Pause { return n.PauseTransactions(lease) },
	})
}

// TakeSnapshot returns all keys of the cluster as they are now: see snapshot.Holder.Take.
func (n *Node) TakeSnapshot(level quorum.Choice) (*snapshot.Reader, error) {
	if level.Level == quorum.Linear {
		level.Level = quorum.Quorum
	}
	return n.snapshots.Take(level)
}

// copyStore takes a snapshot of the store while no partition is in a step.
func (n *Node) copyStore() snapshot.Copy {
	c := snapshot.Copy{Partitions: make([]snapshot.Partition, len(n.partitions))}
	c.Rows = n.store.SnapshotAll(func() (unlock func()) {
		unlock = lockAll(n.partitions)
		for i := range n.partitions {
			c.Partitions[i] = n.partitions[i].describeLocked()
		}
		c.Ring = n.Ring()
		return unlock
	})
	return c
}

func (p *partition) describeLocked() (d snapshot.Partition) {
	if !p.open.Load() {
		return snapshot.Partition{Unreadable: fmt.Errorf("the partition is closed: %w", p.unreadable)}
	}
	for db := range uint8(object.DBCount) {
		d.Tombstones.Set(db, p.core.DatabaseTombstone(db))
	}
	return d
}

// flushGate keeps the flushes of a node's clients out of snapshots. A pause cannot do that, because a flush writes one partition after
// another. Any number of flushes pass together, and so do any number of snapshots. The zero value is open.
type flushGate struct {
	mu             sync.Mutex
	flushes, holds int
	left           chan struct{} // closed when a flush or a hold ends; nil if nobody waits
}

// enter waits until no snapshot holds the gate. The leases of snapshots limit that time.
func (g *flushGate) enter() (leave func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.holds > 0 {
		g.waitLocked(nil)
	}
	g.flushes++
	return func() { g.leave(&g.flushes) }
}

// hold closes the gate, and waits for the flushes that have passed it.
func (g *flushGate) hold(ctx context.Context) (release func(), err error) {
	g.mu.Lock()
	g.holds++
	for g.flushes > 0 && err == nil {
		g.waitLocked(ctx.Done())
		err = ctx.Err()
	}
	g.mu.Unlock()
	release = func() { g.leave(&g.holds) }
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// waitLocked unlocks the gate until a flush or a hold ends, or stop is closed.
func (g *flushGate) waitLocked(stop <-chan struct{}) {
	if g.left == nil {
		g.left = make(chan struct{})
	}
	left := g.left
	g.mu.Unlock()
	defer g.mu.Lock()
	select {
	case <-left:
	case <-stop:
	}
}

func (g *flushGate) leave(count *int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	*count--
	if g.left != nil {
		close(g.left)
		g.left = nil
	}
}
