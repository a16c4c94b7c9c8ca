package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/multislot/home"
	"github.com/rondokv/rondo/cluster/internal/operation"
	"github.com/rondokv/rondo/cluster/internal/timekeeper"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// spanHost is the node as the coordinator of transactions over several slots.
type spanHost struct {
	*courier
	view       *view.View
	partitions partitionTable
	ceiling    *timekeeper.Raiser
	operations *operation.Node
	calls      runner
	running    *sync.WaitGroup // counts the goroutines of resolve

	ctx    context.Context // ends when the node stops
	opts   *dynamo.Options
	stats  spanStats
	idle   sync.Pool // of *Call
	doubts doubts
}

var _ span.Host = (*spanHost)(nil)

// spanStats are the counters of Stats.Spans and Stats.SpanRetries.
type spanStats struct{ runs, retries atomic.Uint64 }

func (s *spanStats) add(t *span.Transaction) {
	s.runs.Add(1)
	s.retries.Add(uint64(t.Attempts - 1))
}

// transact runs a transaction with this node as its coordinator.
func (h *spanHost) transact(t *span.Transaction) error {
	t.Options, t.Timeout, t.Detach = h.opts, h.view.Timeout, h.detach
	err := t.Run(h)
	if !errors.Is(err, home.ErrHot) { // its batch is counted
		h.stats.add(t)
	}
	return err
}

// Run implements span.Host.
func (h *spanHost) Run(steps []*span.Call) { h.finish(steps, h.start(steps)) }

// postWindow is how many calls that nobody waits for are under way at once, for one transaction.
const postWindow = 256

// Post implements span.Host.
func (h *spanHost) Post(steps []*span.Call) {
	first := min(len(steps), postWindow)
	calls := h.start(steps[:first])
	h.replica.workers.Go(func() {
		h.finish(steps[:first], calls)
		for some := range slices.Chunk(steps[first:], postWindow) {
			if h.ctx.Err() == nil {
				h.Run(some)
			}
		}
	})
}

// detach is span.Transaction.Detach.
func (h *spanHost) detach(steps []*span.Call, then func(span.Host)) {
	if len(steps) == 0 {
		h.replica.workers.Go(func() { then(h) })
		return
	}
	calls := h.start(steps)
	h.replica.workers.Go(func() {
		h.finish(steps, calls)
		then(h)
	})
}

func (h *spanHost) start(steps []*span.Call) []*Call {
	calls := make([]*Call, len(steps))
	for i, s := range steps {
		c, ok := h.idle.Get().(*Call)
		if !ok {
			c = new(Call)
		}
		c.Op, c.Slot, c.ReadLevel, c.WriteLevel = &s.Step, s.Slot, s.Level, s.Level
		h.calls.Start(c)
		calls[i] = c
	}
	return calls
}

func (h *spanHost) finish(steps []*span.Call, calls []*Call) {
	h.calls.Finish(calls)
	for i, c := range calls {
		if steps[i].Err = c.Err; c.Err == nil {
			c.Reset()
			h.idle.Put(c)
		}
	}
}

// Sleep implements span.Host.
func (h *spanHost) Sleep(d Time) bool { return sleep.For(h.ctx, time.Duration(d)) == nil }

// Time implements span.Host.
func (h *spanHost) Time() Time { return h.view.Time() }

// Now implements span.Host.
func (h *spanHost) Now() object.HLC { return h.view.Clock.Read() }

// Tick implements span.Host.
func (h *spanHost) Tick(above object.HLC, n int) (object.HLC, bool) {
	clock := h.view.Clock
	if above > clock.Latest() && clock.Observe(above) != nil {
		return 0, false
	}
	if !clock.HasRoom(clock.Physical()) {
		if err := h.operations.AwaitCeiling(h.ceiling.Await); err != nil {
			return 0, false
		}
	}
	return clock.Tick(clock.Physical(), n)
}

// Random implements span.Host.
func (h *spanHost) Random() uint64 { return rand.Uint64() }
