package engine

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/logfs"
)

// commitGroup makes writes durable together. Their records wait in the log writer's memory, or in the pending log of the write buffer. The first goroutine
// that waits for a write leads: it writes what is pending with a sync, which makes all records before it durable too. Goroutines that come
// meanwhile wait for the next turn.
//
// Invariant: a write joins a commit after its batch was applied, or its entries were pending. So a record written after a commit was replaced by
// the next stands after the records of all its writes, or has them, in the same log or a later one. A log is written out completely when it is closed.
type commitGroup struct {
	harden atomic.Bool // the next commit syncs the log, whatever the policy says

	apart *commitGroup // see HardenApart; nil if every commit syncs the log

	sync  func() error // writes a record with a sync
	poll  func()       // makes the goroutines of requests that have arrived runnable
	latch *logfs.Latch

	open   atomic.Pointer[commit] // that writes join
	synced atomic.Uint64          // the commits up to this number are as durable as the policy says

	mu      sync.Mutex
	turn    sync.Cond // on mu: a leader has finished
	leading bool      // under mu
}

// commit is the writes that one sync makes durable.
type commit struct {
	group  *commitGroup
	number uint64
	writes atomic.Uint64
}

// Wait returns when the writes are as durable as the policy says, or with the error that stopped the store.
func (c *commit) Wait() error {
	if err := c.group.wait(c.number); err != nil {
		return fmt.Errorf("%w: %w", object.ErrMayBeStored, err)
	}
	return nil
}

// Harden implements object.Commit. The group of c may have begun its write, so the batch joins the open group.
func (c *commit) Harden() object.Commit {
	c.group.harden.Store(true)
	return c.group.join()
}

// HardenApart is Harden, except that the commits of later batches do not wait for the sync, and so do not stand for it.
func (c *commit) HardenApart() object.Commit {
	if c.group.apart == nil {
		return c
	}
	return c.group.apart.join()
}

// syncApart gives the group a second group for HardenApart. Its leader has the log written, and then syncs it while other commits go on.
func (g *commitGroup) syncApart(syncLog func() (logfs.Position, error)) {
	g.apart = newCommitGroup(func() error {
		err := g.join().Wait()
		if err == nil {
			_, err = syncLog()
		}
		return err
	}, g.poll, g.latch)
}

func newCommitGroup(sync func() error, poll func(), l *logfs.Latch) *commitGroup {
	g := &commitGroup{sync: sync, poll: poll, latch: l}
	g.turn.L = &g.mu
	g.open.Store(&commit{group: g, number: 1})
	return g
}

// join returns the commit of a batch that has been applied.
func (g *commitGroup) join() *commit {
	c := g.open.Load()
	c.writes.Add(1)
	return c
}

func (g *commitGroup) wait(number uint64) error {
	if g.synced.Load() >= number {
		return g.latch.Err()
	}
	g.mu.Lock()
	for g.leading && g.synced.Load() < number {
		g.turn.Wait()
	}
	if g.synced.Load() >= number {
		g.mu.Unlock()
		return g.latch.Err()
	}
	g.leading = true
	g.mu.Unlock()

	err := g.lead()

	g.mu.Lock()
	g.leading = false
	g.mu.Unlock()
	g.turn.Broadcast()
	return err
}

func (g *commitGroup) lead() error {
	if err := g.latch.Err(); err != nil {
		return err
	}
	c := g.open.Load()
	g.gather(c)
	g.open.Store(&commit{group: g, number: c.number + 1})
	if err := g.sync(); err != nil {
		return err
	}
	if err := g.latch.Err(); err != nil {
		return err
	}
	g.synced.Store(c.number)
	return nil
}

// largeGroup is how many writes take so long to apply that a poll of the network costs nothing beside them.
const largeGroup = 128

// gather lets others apply their writes. The larger the group, the cheaper each write, and who misses it waits for two. So a large group also
// takes the requests that have arrived since it began.
func (g *commitGroup) gather(c *commit) {
	if c.yield(); c.writes.Load() >= largeGroup {
		g.poll()
		c.yield()
	}
}

// yield lets runnable goroutines run while they bring writes. One Gosched does not always let all others run.
func (c *commit) yield() {
	const mostYields = 3
	for range mostYields {
		before := c.writes.Load()
		if runtime.Gosched(); c.writes.Load() == before {
			return
		}
	}
}
