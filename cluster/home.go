package cluster

import (
	"errors"
	"log/slog"
	"runtime/debug"
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/multislot/home"
	"github.com/rondokv/rondo/engine/object"
)

// AnySlot is the slot that Options.Parse gets for the body of a call with MultiSlot.Portable. The result must be a SpanningOp.
const AnySlot object.Slot = object.SlotCount

// SpanningOp is a forwarded operation whose keys may be in any slots. It is evaluated like the operation of a Span.
type SpanningOp interface {
	ForwardedOp
	SlotOf(object.KeyRef) object.Slot
}

var errNotSpanning = errors.New("cluster: the operation cannot run over several slots")

// homeDriver gives a home.Coordinator its goroutines and its mutex.
type homeDriver struct {
	home.Coordinator
	spans *spanHost
	parse func(object.Slot, []byte) (ForwardedOp, error) // Options.Parse
	log   *slog.Logger

	mu        sync.Mutex
	directory home.Directory
}

// newHomeDriver returns the driver of a node. REQUIRES: spans has its options.
func newHomeDriver(spans *spanHost, parse func(object.Slot, []byte) (ForwardedOp, error), log *slog.Logger) *homeDriver {
	h := &homeDriver{spans: spans, parse: parse, log: log}
	h.Coordinator = home.Coordinator{
		Host: spans, Options: spans.opts, Directory: h.withDirectory, Transact: spans.transact, Send: h.send, Parse: h.parseSpanning,
		Leads: spans.view.IsPrimary, SlotsPerPartition: object.SlotCount / len(spans.partitions),
	}
	return h
}

func (h *homeDriver) withDirectory(fn func(*home.Directory)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	fn(&h.directory)
}

func (h *homeDriver) parseSpanning(body []byte) (home.Op, error) {
	if h.parse == nil {
		return nil, errNoPeers
	}
	op, err := h.parse(AnySlot, body)
	if spanning, ok := op.(SpanningOp); ok || err != nil {
		return spanning, err
	}
	return nil, errNotSpanning
}

func (h *homeDriver) send(r *dynamo.Request, client Op) error {
	op := r.Op.(*dynamo.HomeOp)
	own, _ := dynamo.NeedsOf(client).Recovery.(ClientOp)
	op.Recovery = homeClientOp{op, own}
	c := &Call{Request: *r}
	h.spans.calls.Start(c)
	h.spans.calls.Finish([]*Call{c})
	return c.Err
}

// serve handles a dynamo.EventHome. It does not wait. Each goroutine belongs to a waiting client, and ends at the limit of its batch.
func (h *homeDriver) serve(p *partition, b *dynamo.HomeBatch) {
	if h.spans.ctx.Err() != nil {
		return
	}
	h.spans.replica.workers.Go(func() {
		replies := h.run(b)
		p.mu.Lock()
		batches := p.stepLocked(h.spans.Time(), nil, func(now dynamo.Time) { b.End(p.core, now, replies) })
		p.mu.Unlock()
		p.node.commitWaiters.hand(batches)
	})
}

// run is Serve. As on the goroutine of a client, a panic does not end the node.
func (h *homeDriver) run(b *dynamo.HomeBatch) [][]byte {
	defer func() {
		if cause := recover(); cause != nil {
			h.log.Error("a batch of transactions has panicked", "slot", b.Slot, "cause", cause, "stack", string(debug.Stack()))
		}
	}()
	return h.Serve(b)
}

// homeClientOp is the ClientOp that has a HomeOp recovered as a transaction.
type homeClientOp struct {
	*dynamo.HomeOp
	client ClientOp // may be nil
}

var _ ClientOp = homeClientOp{}

func (o homeClientOp) Abandoned() bool                  { return o.client != nil && o.client.Abandoned() }
func (homeClientOp) WantsReceipt() bool                 { return false }
func (homeClientOp) Pops() bool                         { return false }
func (homeClientOp) Renewal(object.HLC) ForwardedOp     { return nil }
func (homeClientOp) Repeat(object.HLC, *Receipt) Repeat { return nil }
