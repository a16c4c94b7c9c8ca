package delivery

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/stdx"
)

// Node is the outbox.Host of a running node.
type Node struct {
	Core  *cluster.Node
	Store *engine.Store
	Asks  *ask.Exchange
	Log   *slog.Logger
}

// Skim implements outbox.Host.
func (n Node) Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
	return engine.NewSkimmer(n.Store).Skim(lo, hi, fn)
}

// Get implements outbox.Host.
func (n Node) Get(dst, key []byte) ([]byte, error) { return n.Store.Get(dst, key) }

// Apply implements outbox.Host.
func (n Node) Apply(ws []object.Write) error {
	commit, err := n.Store.ApplyFreeing(ws)
	if err != nil {
		return err
	}
	return commit.Wait()
}

// Ask implements outbox.Host.
func (n Node) Ask(owner object.NodeID, question []byte) ([]byte, error) {
	return n.Asks.Ask(owner, ask.Outbox, question, ask.Timeout)
}

// Now implements outbox.Host.
func (n Node) Now() object.HLC { return n.Core.Now() }

// OldestEntry implements outbox.Host.
func (n Node) OldestEntry(slot object.Slot) object.HLC { return n.Core.OldestEntry(slot) }

const (
	// patience is outbox.Limits.PatienceMillis. It outlasts a restart of a link, and the deadline of a usual write.
	patience = 5 * time.Second
	// retryPause follows a failure, and a pass over the orphans.
	retryPause = time.Second
	// barrierPause is the least pause at a barrier. Two primaries can take turns every few milliseconds, and their relays must pass a
	// barrier for each turn before their patience ends.
	barrierPause = 2 * time.Millisecond
	// logPause is the least time between two warnings of a relay.
	logPause = time.Minute
)

// runner runs one relay.
type runner struct {
	Node
	reader string // for the log
	relay  outbox.Relay
	// The pauses between deliveries, and between questions. They set the size of the batches.
	ownPause, sparePause time.Duration

	failure atomic.Pointer[error] // see Failure
	logged  atomic.Int64          // when the latest warning was logged, in the clock of Core.Time
}

// run returns when ctx has ended.
func (r *runner) run(ctx context.Context) {
	for err := r.relay.Load(); err != nil; err = r.relay.Load() {
		if r.fail(err); stdx.Sleep(ctx, retryPause) != nil {
			return
		}
	}
	var loops sync.WaitGroup
	loops.Go(func() { r.repeat(ctx, r.ownPace, r.relay.DeliverOwn) })
	loops.Go(func() { r.repeat(ctx, every(r.sparePause), r.relay.CheckSpares) })
	loops.Go(func() { r.repeat(ctx, every(retryPause), r.relay.DeliverOrphans) })
	loops.Wait()
}

// pace returns the pause after a step that has taken some time.
type pace func(took time.Duration) time.Duration

func every(interval time.Duration) pace {
	return func(took time.Duration) time.Duration { return interval - took }
}

// ownPace is the pace of DeliverOwn. At a barrier it polls, for at most half of the time.
func (r *runner) ownPace(took time.Duration) time.Duration {
	if r.relay.AtBarrier() {
		return min(r.ownPause-took, max(barrierPause, took))
	}
	return r.ownPause - took
}

// repeat runs a step of the relay while its section has records.
func (r *runner) repeat(ctx context.Context, pause pace, step func() (more bool, err error)) {
	for ctx.Err() == nil {
		began := time.Now()
		switch more, err := step(); {
		case err != nil:
			r.fail(err)
			_ = stdx.Sleep(ctx, retryPause)
		case !more:
			_ = stdx.Sleep(ctx, pause(time.Since(began)))
			r.awaitRecords(ctx)
		}
	}
}

func (r *runner) awaitRecords(ctx context.Context) {
	woken := make(chan struct{})
	if empty := r.relay.Section.NotifyIfEmpty(func() { close(woken) }); !empty {
		return
	}
	select {
	case <-woken:
	case <-ctx.Done():
	}
}

func (r *runner) fail(err error) {
	r.failure.Store(&err)
	if now, last := int64(r.Core.Time()), r.logged.Load(); (last == 0 || now-last >= int64(logPause)) && r.logged.CompareAndSwap(last, now) {
		r.Log.Warn("records stay in the outbox, and are tried again", "reader", r.reader, "reason", err)
	}
}

// Failure returns the latest reason for which records stayed in the outbox, or nil. It explains a lag, and may be outdated without one.
func (r *runner) Failure() error {
	if err := r.failure.Load(); err != nil {
		return *err
	}
	return nil
}
