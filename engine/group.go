package engine

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// commitGroup makes writes durable together. Their records wait in the log writer's memory, or are pending (pending.go). The first goroutine
// that waits for a write leads: it writes what is pending with a sync, which makes all records before it durable too. Goroutines that come
// meanwhile wait for the next turn.
//
// Invariant: a ticket is drawn after its batch was applied, or its entries were pending. So a record written after applied was read as n stands
// after the records of all tickets up to n, or has them, in the same log or a later one. A log is written out completely when it is closed.
type commitGroup struct {
	sync  func() error // writes a record with a sync
	poll  func()       // makes the goroutines of requests that have arrived runnable
	latch *latch

	applied atomic.Uint64 // tickets drawn
	synced  atomic.Uint64 // all tickets up to it are as durable as the policy says

	mu      sync.Mutex
	turn    sync.Cond // on mu: a leader has finished
	leading bool      // under mu
}

func newCommitGroup(sync func() error, poll func(), l *latch) *commitGroup {
	g := &commitGroup{sync: sync, poll: poll, latch: l}
	g.turn.L = &g.mu
	return g
}

// join draws the ticket of a batch that has been applied.
func (g *commitGroup) join() (ticket uint64) { return g.applied.Add(1) }

// wait returns once the ticket's batch is durable, or with the error that stopped the store.
func (g *commitGroup) wait(ticket uint64) error {
	if g.synced.Load() >= ticket {
		return g.latch.err()
	}
	g.mu.Lock()
	for g.leading && g.synced.Load() < ticket {
		g.turn.Wait()
	}
	if g.synced.Load() >= ticket {
		g.mu.Unlock()
		return g.latch.err()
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
	if err := g.latch.err(); err != nil {
		return err
	}
	cover := g.gather()
	if err := g.sync(); err != nil {
		return err
	}
	if err := g.latch.err(); err != nil {
		return err
	}
	g.synced.Store(cover)
	return nil
}

// largeGroup is how many writes take so long to apply that a poll of the network costs nothing beside them.
const largeGroup = 128

// gather lets others apply their writes, and returns the last ticket. The larger the group, the cheaper each write, and who misses it waits
// for two. So a large group also takes the requests that have arrived since it began.
func (g *commitGroup) gather() uint64 {
	cover := g.yield()
	if cover-g.synced.Load() < largeGroup {
		return cover
	}
	g.poll()
	return g.yield()
}

// yield lets runnable goroutines run while they bring writes, and returns the last ticket. One Gosched does not always let all others run.
func (g *commitGroup) yield() uint64 {
	const mostYields = 3
	cover := g.applied.Load()
	for range mostYields {
		runtime.Gosched()
		before := cover
		if cover = g.applied.Load(); cover == before {
			break
		}
	}
	return cover
}
