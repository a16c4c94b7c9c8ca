package multislot

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/view/timekeeper"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// Steps runs the steps of transactions through the node, each as an operation in one slot.
type Steps interface {
	// Run and Post are those of span.Host.
	Run(steps []*span.Call)
	Post(steps []*span.Call)
	// Detach is span.Transaction.Detach. It passes h to then.
	Detach(steps []*span.Call, h span.Host, then func(span.Host))
}

// Options are the parameters of a Coordinator.
type Options struct {
	Courier    *Courier
	Steps      Steps
	Core       *local.Options
	Ceiling    *timekeeper.Raiser
	Operations *operation.Node
	Running    *sync.WaitGroup // counts the goroutines of Resolve
	Logger     *slog.Logger

	// SendHome and Parse are Send and Parse of home.Coordinator.
	SendHome func(r *request.Request, client request.Op) error
	Parse    func(body []byte) (home.Op, error)
	// EndBatch gives the replies of a batch to the partition that has formed it. It may wait for the partition's mutex.
	EndBatch func(partition int, b *dynamo.HomeBatch, replies [][]byte)
}

// Coordinator runs a node's transactions over several slots. It gives a home.Coordinator its goroutines and its mutex.
type Coordinator struct {
	home.Coordinator
	o      Options
	host   host
	doubts doubts
	idle   sync.Pool // of empty *span.Memory

	runs, retries atomic.Uint64

	mu        sync.Mutex
	directory home.Directory
}

// NewCoordinator returns a coordinator that starts no more work once ctx has ended.
func NewCoordinator(ctx context.Context, o Options) *Coordinator {
	c, v := &Coordinator{o: o}, o.Courier.View
	c.host = host{Courier: o.Courier, Steps: o.Steps, ctx: ctx, ceiling: o.Ceiling, operations: o.Operations}
	c.Coordinator = home.Coordinator{
		Host: &c.host, Options: o.Core, Directory: c.withDirectory, Transact: c.transact, Send: o.SendHome, Parse: o.Parse,
		Leads: v.IsPrimary, SlotsPerPartition: v.Ring().SlotsPerPartition(),
	}
	return c
}

// Counts returns how many transactions this node has coordinated, and how often they began again. A batch counts once.
func (c *Coordinator) Counts() (runs, retries uint64) { return c.runs.Load(), c.retries.Load() }

func (c *Coordinator) withDirectory(fn func(*home.Directory)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fn(&c.directory)
}

// transact runs a transaction with this node as its coordinator.
func (c *Coordinator) transact(t *span.Transaction) error {
	t.Options, t.Timeout, t.Detach = c.o.Core, c.host.View.Timeout, c.host.detach
	memory, ok := c.idle.Get().(*span.Memory)
	if !ok {
		memory = new(span.Memory)
	}
	t.Memory = memory
	err := t.Run(&c.host)
	t.Memory = nil
	memory.Empty()
	c.idle.Put(memory)
	if !errors.Is(err, home.ErrHot) { // its batch is counted
		c.runs.Add(1)
		c.retries.Add(uint64(t.Attempts - 1))
	}
	return err
}

// StartBatch handles a local.EventHome. It does not wait. Each goroutine belongs to a waiting client, and ends at the limit of its batch.
func (c *Coordinator) StartBatch(partition int, b *dynamo.HomeBatch) {
	if c.host.ctx.Err() == nil {
		c.host.Workers.Go(func() { c.o.EndBatch(partition, b, c.runBatch(b)) })
	}
}

// runBatch is Serve. As on the goroutine of a client, a panic does not end the node.
func (c *Coordinator) runBatch(b *dynamo.HomeBatch) [][]byte {
	defer func() {
		if cause := recover(); cause != nil {
			c.o.Logger.Error("a batch of transactions has panicked", "slot", b.Slot, "cause", cause, "stack", string(debug.Stack()))
		}
	}()
	return c.Serve(b)
}

// host is the span.Host and the span.Courier of a Coordinator.
type host struct {
	*Courier
	Steps
	ctx        context.Context // ends when the node stops
	ceiling    *timekeeper.Raiser
	operations *operation.Node
}

var _ span.Courier = (*host)(nil)

func (h *host) detach(steps []*span.Call, then func(span.Host)) { h.Detach(steps, h, then) }

// Sleep implements span.Host.
func (h *host) Sleep(d timing.Time) bool { return stdx.Sleep(h.ctx, time.Duration(d)) == nil }

// Time implements span.Host.
func (h *host) Time() timing.Time { return h.View.Time() }

// Now implements span.Host.
func (h *host) Now() object.HLC { return h.View.Clock.Read() }

// Tick implements span.Host.
func (h *host) Tick(above object.HLC, n int) (object.HLC, bool) {
	clock := h.View.Clock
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
func (h *host) Random() uint64 { return rand.Uint64() }

const (
	// maxResolving is how many groups are resolved at once. The partitions report the other entries again.
	maxResolving = 256
	// resolvePause is the least time between two tries to resolve a group.
	resolvePause = 50 * timing.Millisecond
)

// doubts groups the entries that wait to be resolved. A large transaction has thousands of prepared entries. If each asked for the outcome,
// the questions would starve the coordinator.
type doubts struct {
	mu     sync.Mutex
	groups map[doubtKey]*doubtGroup // those that a goroutine resolves
}

// doubtKey names the prepared entries of an attempt, or its decision.
type doubtKey struct {
	id       object.Stamp
	prepared bool
}

type doubtGroup struct {
	known   map[object.Stamp]bool // the entries that wait or are being resolved
	waiting []*wire.Entry
}

// add puts an entry into its group. It returns true if the group is new, and so needs a goroutine.
func (d *doubts) add(key doubtKey, e *wire.Entry, limited bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	g, exists := d.groups[key]
	if !exists {
		if limited && len(d.groups) >= maxResolving {
			return false
		}
		if d.groups == nil {
			d.groups = make(map[doubtKey]*doubtGroup)
		}
		g = &doubtGroup{known: make(map[object.Stamp]bool)}
		d.groups[key] = g
	}
	if !g.known[e.Stamp] {
		g.known[e.Stamp], g.waiting = true, append(g.waiting, e)
	}
	return !exists
}

// next forgets the entries that were tried, and returns those that have arrived since. If there are none, the group ends.
func (d *doubts) next(key doubtKey, tried []*wire.Entry) []*wire.Entry {
	d.mu.Lock()
	defer d.mu.Unlock()
	g := d.groups[key]
	for _, e := range tried {
		delete(g.known, e.Stamp)
	}
	entries := g.waiting
	g.waiting = nil
	if len(entries) == 0 {
		delete(d.groups, key)
	}
	return entries
}

// Resolve handles a local.EventDoubt. It does not wait.
func (c *Coordinator) Resolve(e *wire.Entry) {
	h, key := &c.host, doubtKey{id: e.Stamp}
	if e.Prepared() {
		key = doubtKey{id: e.Span.ID, prepared: true}
	}
	if h.ctx.Err() != nil || !c.doubts.add(key, e, !h.View.Alone()) {
		return
	}
	c.o.Running.Go(func() {
		for entries := c.doubts.next(key, nil); len(entries) > 0; entries = c.doubts.next(key, entries) {
			// A standalone node has no ticks, so nothing reports the entries again.
			for err := span.ResolveAll(h, entries); err != nil && h.Sleep(resolvePause) && h.View.Alone(); {
				err = span.ResolveAll(h, entries)
			}
		}
	})
}
