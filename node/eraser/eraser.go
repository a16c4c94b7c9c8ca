package eraser

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/tier"
)

// State keeps small values across restarts. LoadState returns nil for an unknown name.
type State interface {
	LoadState(name string) ([]byte, error)
	SaveState(name string, value []byte) error
}

// Options describe the node that an Eraser works for.
type Options struct {
	Objects tier.Objects
	Self    ring.NodeID
	Store   string // the node's own store id
	State   State
	Log     *slog.Logger
}

const (
	stateName = "tier-departures"
	// The members take turns, so that most of them find the work done.
	turnTime   = 10 * time.Second
	retryEvery = time.Minute
)

// Eraser runs on each member that has a tier. The methods of a nil Eraser do nothing.
type Eraser struct {
	o       Options
	wake    chan struct{} // capacity 1
	cancel  context.CancelFunc
	running sync.WaitGroup

	renewals renewals // used by run only

	mu   sync.Mutex
	last *ring.Document
	news []departure
	gone bool // this node itself has departed
}

// Start begins to work in the background, until Close.
func Start(ctx context.Context, o Options) *Eraser {
	o.Objects = tier.WithTimeouts(o.Objects)
	e := &Eraser{o: o, wake: make(chan struct{}, 1), renewals: renewals{}}
	ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx))
	e.running.Go(func() { e.run(ctx) })
	return e
}

// Observe takes each document that the node adopts, in order. It does not wait.
func (e *Eraser) Observe(d *ring.Document) {
	if e == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	first := e.last == nil
	nodes, moved := departed(cmp.Or(e.last, d), d)
	e.last = d
	for _, id := range nodes {
		switch {
		case !moved:
			e.logKept(id, "this node cannot confirm that all data of that member has moved")
		case id == e.o.Self:
			e.gone = true
		default:
			e.news = append(e.news, departure{Cluster: d.Cluster, Node: id, Seen: time.Now()})
		}
	}
	if first || len(e.news) > 0 {
		select {
		case e.wake <- struct{}{}:
		default:
		}
	}
}

func (e *Eraser) logKept(id ring.NodeID, reason string) {
	e.o.Log.Warn("the objects of a former member may remain in the storage tier: see rondo tier list", "id", hexID(id), "reason", reason)
}

func hexID(id ring.NodeID) string { return ring.Names([]ring.NodeID{id}) }

func (e *Eraser) run(ctx context.Context) {
	pending := e.load()
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			e.update(pending) // saves the last news
			return
		case <-e.wake:
			var turn int
			pending, turn = e.update(pending)
			due = time.After(time.Duration(turn) * turnTime)
		case <-due:
			pending, _ = e.update(pending)
			pending = e.erase(ctx, pending)
			if len(pending) > 0 {
				due = time.After(retryEvery)
			}
		}
	}
}

// update adds the new departures, and returns this node's place among the members.
// It drops the departures of another cluster id, which a restored or recovered store may have.
func (e *Eraser) update(pending []departure) (next []departure, turn int) {
	e.mu.Lock()
	d, news := e.last, e.news
	e.news = nil
	e.mu.Unlock()
	if d == nil {
		return pending, 0
	}
	next = slices.DeleteFunc(slices.Concat(pending, news), func(p departure) bool { return p.Cluster != d.Cluster || d.Member(p.Node) != nil })
	e.save(pending, next)
	return next, slices.IndexFunc(d.Members, func(m ring.Member) bool { return m.ID == e.o.Self })
}

// erase returns the departures that need another attempt.
func (e *Eraser) erase(ctx context.Context, pending []departure) (left []departure) {
	if len(pending) == 0 {
		return nil
	}
	owners, err := tier.Owners(ctx, e.o.Objects)
	if err != nil {
		e.o.Log.Warn("the objects of former members are not deleted yet", "reason", err)
		return pending
	}
	for _, p := range pending {
		v, store := p.judge(e.o.Self, owners, e.renewals)
		done := v != running
		switch v {
		case doubtful:
			e.logKept(p.Node, "a copy of the cluster may use them")
		case unreadable:
			e.logKept(p.Node, "an owner record in the location is unreadable")
			done = time.Since(p.Seen) > longestAfterlife // a running node rewrites its record long before that
		case unused:
			done = e.eraseStore(ctx, p.Node, store)
		}
		if !done {
			left = append(left, p)
		}
	}
	e.save(pending, left)
	return left
}

func (e *Eraser) eraseStore(ctx context.Context, id ring.NodeID, store string) (done bool) {
	err := tier.Erase(ctx, e.o.Objects, store)
	if err != nil {
		e.logKept(id, err.Error())
		return false
	}
	e.o.Log.Info("the objects of a former member were deleted from the storage tier", "id", hexID(id), "store", store)
	return true
}

func (e *Eraser) load() (pending []departure) {
	b, err := e.o.State.LoadState(stateName)
	if err == nil && b != nil {
		err = json.Unmarshal(b, &pending)
	}
	if err != nil {
		e.o.Log.Warn("the list of former members is unreadable: see rondo tier list", "reason", err)
		return nil
	}
	return pending
}

func (e *Eraser) save(before, after []departure) {
	if slices.Equal(before, after) {
		return
	}
	b, err := json.Marshal(after)
	if err == nil {
		err = e.o.State.SaveState(stateName, b)
	}
	if err != nil {
		e.o.Log.Warn("the list of former members was not saved", "reason", err)
	}
}

// Close ends the work in the background. The next start continues it.
func (e *Eraser) Close() {
	if e != nil {
		e.cancel()
		e.running.Wait()
	}
}

// EraseOwn deletes this node's objects if it has left its cluster: no other member may use its location. REQUIRES: the store is closed.
func (e *Eraser) EraseOwn(ctx context.Context) {
	if e == nil {
		return
	}
	e.mu.Lock()
	gone := e.gone
	e.mu.Unlock()
	if gone {
		e.eraseStore(ctx, e.o.Self, e.o.Store)
	}
}
