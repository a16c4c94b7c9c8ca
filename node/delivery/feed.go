package delivery

import (
	"context"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/feed"
)

// Feed delivers a node's events to the streams of the change feed.
type Feed struct {
	runner
	layout   command.Layout
	settings func() *feed.Settings
	gap      *Gap
}

// NewFeed returns a feed that does not run yet. settings is feed.Host.Settings.
func NewFeed(n Node, layout command.Layout, gap *Gap, settings func() *feed.Settings) *Feed {
	f := &Feed{layout: layout, settings: settings, gap: gap}
	f.Node, f.reader, f.ownPause, f.sparePause = n, "feed", 50*time.Millisecond, 250*time.Millisecond
	f.relay = outbox.Relay{
		Section: &n.Core.Outbox().Feed, Host: n,
		Limits: outbox.Limits{PageRecords: 4000, PageBytes: 1 << 20, PatienceMillis: patience.Milliseconds()},
	}
	return f
}

// Run returns when ctx has ended.
func (f *Feed) Run(ctx context.Context) {
	sink := feed.Sink{Host: feedHost{f, ctx}, Layout: f.layout}
	f.relay.Sink = sink
	var resets sync.WaitGroup
	resets.Go(func() { f.announceGaps(ctx, sink) })
	f.run(ctx)
	resets.Wait()
}

// resetPause lets the other nodes start the feed too, so that one reset serves them all. The writes of the gap become visible meanwhile.
const resetPause = 250 * time.Millisecond

// announceGaps appends a reset whenever the node owes one. It returns when ctx has ended.
func (f *Feed) announceGaps(ctx context.Context, sink feed.Sink) {
	self, _, _ := f.Store.Identity()
	for {
		version, err := f.gap.await(ctx)
		if err != nil {
			return
		}
		ended := outbox.ID{HLC: f.Core.Now(), Node: self}
		if stdx.Sleep(ctx, resetPause) != nil || sink.Reset(ended) != nil { // it fails only if the node is stopping
			return
		}
		f.gap.announced(version)
	}
}

// Drain waits until this node has delivered its events, or ctx ends. Its peers would deliver them only after their patience.
func (f *Feed) Drain(ctx context.Context) {
	for f.relay.Section.Stats().Undelivered != 0 && ctx.Err() == nil {
		_ = stdx.Sleep(ctx, f.ownPause/4)
	}
}

// feedHost implements feed.Host.
type feedHost struct {
	*Feed
	ctx context.Context
}

func (h feedHost) Settings() *feed.Settings { return h.settings() }

func (h feedHost) Run(requests []*request.Request) {
	calls := make([]*cluster.Call, 0, len(requests))
	for _, r := range requests {
		if r.Err = h.ctx.Err(); r.Err != nil {
			continue
		}
		c := callOf(h.ctx, r, h.Core.Time())
		h.Core.Start(c)
		calls = append(calls, c)
	}
	h.Core.Finish(calls)
	for i, c := range calls {
		requests[i].Err = c.Err
	}
}

// callOf returns the call for a request of the sink. The node recovers an append like a client's transaction, because a second append
// would make duplicates.
func callOf(ctx context.Context, r *request.Request, now timing.Time) *cluster.Call {
	op, deadline := r.Op, now+timing.Time(patience)
	if r.Write {
		op = &feedAppend{ForwardedOp: r.Op.Needs().Forward, ctx: ctx}
		deadline = 0 // a call with its own deadline is not recovered
	}
	return &cluster.Call{Request: request.Request{
		Op: op, Slot: r.Slot, Write: r.Write, Atomic: r.Atomic, ReadLevel: r.ReadLevel, WriteLevel: r.WriteLevel, Deadline: deadline,
	}}
}

func (h feedHost) Pause(reason error) bool {
	if h.ctx.Err() == nil {
		h.fail(reason)
	}
	return stdx.Sleep(h.ctx, retryPause/4) == nil
}

// feedAppend makes a request.Recoverable of an append. It is a transaction, so it needs neither a renewal nor a repeat.
type feedAppend struct {
	request.ForwardedOp
	request.NoRenewal
	ctx context.Context
}

func (a *feedAppend) Needs() request.Needs {
	needs := a.ForwardedOp.Needs()
	needs.Recovery = a
	return needs
}

func (a *feedAppend) Abandoned() bool { return a.ctx.Err() != nil }
