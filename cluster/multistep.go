package cluster

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/ticker"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sickness"
)

// courier carries the multi-steps of this node's transactions, each on its coordinator's goroutine.
type courier struct {
	replica slotStepper
	idle    sync.Pool // of *sentSteps

	mu      sync.Mutex
	last    uint64 // the ID of the latest message
	waiting map[uint64]*sentSteps
	drops   map[object.NodeID][]wire.SlotDrop // that wait for a message
	flushes bool                              // a timer will send them
}

var _ span.Courier = (*courier)(nil)

// sentSteps is span.MultiCall.Owner.
type sentSteps struct {
	deadline dynamo.Time
	seen     []stored // of this node

	// Of a peer:
	results []wire.SlotResult // guarded by courier.mu
	replied *ticker.Latch     // expects an event while courier.waiting has the steps
}

const (
	// lookAgainAfter is how often a call that waits for a peer checks that the peer is still reachable.
	lookAgainAfter = 25 * dynamo.Millisecond
	// Drops get a message of their own after maxDropWait, or when so many wait for one node.
	maxDropWait, maxWaitingDrops = 20 * time.Millisecond, 256
)

func newCourier(n *Node) *courier {
	return &courier{
		replica: slotStepper{slotReader: &n.multiReads.replica, ticker: n.ticker},
		waiting: make(map[uint64]*sentSteps), drops: make(map[object.NodeID][]wire.SlotDrop),
	}
}

// Ring implements span.Courier.
func (c *courier) Ring() *ring.Ring { return c.replica.view.Ring() }

// Healthy implements span.Courier.
func (c *courier) Healthy(id object.NodeID) bool {
	v := c.replica.view
	return v.SicknessOf(id) == sickness.Healthy && (id == v.ID || v.Reachable(id) && !c.replica.links.Crowded(id))
}

// Send implements span.Courier.
func (c *courier) Send(call *span.MultiCall) {
	r, m := &c.replica, &call.Message
	sent, ok := c.idle.Get().(*sentSteps)
	if !ok {
		sent = &sentSteps{replied: ticker.NewLatch()}
	}
	call.Owner, sent.deadline = sent, r.deadlineOf(m)
	if call.To == r.view.ID {
		call.Results, sent.seen = r.step(m, sent.deadline, sent.seen[:0])
		return
	}
	sent.replied.Expect()
	c.mu.Lock()
	c.last++
	m.ID, m.Drops, c.waiting[c.last] = c.last, c.drops[call.To], sent
	delete(c.drops, call.To)
	c.mu.Unlock()
	if taken := r.links.Send(call.To, m); !taken {
		sent.deadline = 0
	}
}

// Drop implements span.Courier.
func (c *courier) Drop(to object.NodeID, d wire.SlotDrop) {
	if to == c.replica.view.ID {
		c.replica.drop(d)
		return
	}
	c.mu.Lock()
	c.drops[to] = append(c.drops[to], d)
	full := len(c.drops[to]) >= maxWaitingDrops
	if !c.flushes {
		c.flushes = true
		c.replica.workers.Go(c.flushLater)
	}
	c.mu.Unlock()
	if full {
		c.Flush()
	}
}

func (c *courier) flushLater() {
	time.Sleep(maxDropWait)
	c.mu.Lock()
	c.flushes = false
	c.mu.Unlock()
	c.Flush()
}

// Flush implements span.Courier.
func (c *courier) Flush() {
	c.mu.Lock()
	drops := maps.Clone(c.drops)
	clear(c.drops)
	c.mu.Unlock()
	for to, some := range drops {
		c.replica.links.Send(to, &wire.MultiStep{Header: c.replica.view.Header(0), Drops: some})
	}
}

// Await implements span.Courier.
func (c *courier) Await(call *span.MultiCall) {
	sent := call.Owner.(*sentSteps)
	call.Owner = nil
	defer c.idle.Put(sent)
	if call.To == c.replica.view.ID {
		if durable := awaitAll(sent.seen, sent.deadline); !durable {
			call.Results = nil
		}
		return
	}
	c.awaitReply(call.To, sent)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting[call.Message.ID] != nil {
		delete(c.waiting, call.Message.ID)
		sent.replied.Cancel()
	}
	call.Results, sent.results = sent.results, nil // a reply that has waited for this goroutine is not late
}

func (c *courier) awaitReply(from object.NodeID, sent *sentSteps) {
	v := c.replica.view
	for now := v.Time(); now < sent.deadline && v.Reachable(from); now = v.Time() {
		if replied := sent.replied.Wait(min(sent.deadline, now+lookAgainAfter), v.Time); replied {
			return
		}
	}
}

// receive passes a reply to its call. It does not wait.
func (c *courier) receive(m *wire.MultiStepReply) {
	v := c.replica.view
	if m.Asker != v.Inc {
		return
	}
	if err := v.Clock.Observe(m.HLC); err != nil {
		m = &wire.MultiStepReply{Header: m.Header, Status: wire.StatusDrift} // the full operations report the node's clock
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if sent := c.waiting[m.ID]; sent != nil {
		delete(c.waiting, m.ID)
		sent.results = m.Results
		sent.replied.Arrive()
	}
}

// slotStepper does the MultiSteps of this node and of its peers, one partition after the other.
type slotStepper struct {
	*slotReader
	ticker   *ticker.Ticker
	stepping atomic.Int32 // the peers' requests under way
	scratch  sync.Pool    // of *stepScratch
}

type stepScratch struct {
	upcoming Upcoming
	batches  []stored
}

// serve answers a peer on another goroutine, since the link must not wait for a partition in a long step.
func (r *slotStepper) serve(from object.NodeID, m *wire.MultiStep) {
	answer := func(status wire.Status, results []wire.SlotResult) {
		if len(m.Steps) > 0 {
			h := r.view.Header(m.ID)
			h.Asker = m.Asker
			r.links.Send(from, &wire.MultiStepReply{Header: h, Status: status, Results: results})
		}
	}
	if stepping := r.stepping.Add(1); stepping > r.maxServing {
		r.stepping.Add(-1)
		answer(wire.StatusOverloaded, nil)
		return
	}
	deadline := r.deadlineOf(m)
	r.workers.Go(func() {
		defer r.stepping.Add(-1)
		var room [UpcomingKeys]stored
		results, seen := r.step(m, deadline, room[:0])
		for _, d := range m.Drops {
			r.drop(d)
		}
		if durable := awaitAll(seen, deadline); durable {
			answer(wire.StatusOK, results)
		} else {
			answer(wire.StatusExpired, nil)
		}
	})
}

// step returns the results of a request, and appends the batches that must be durable before they count.
func (r *slotStepper) step(m *wire.MultiStep, deadline dynamo.Time, seen []stored) (results []wire.SlotResult, _ []stored) {
	results = make([]wire.SlotResult, len(m.Steps))
	r.loadRanges(r.prefetcher.warmer.WaitForMultiStep(m))
	at, clock := readClocks(r.view), r.view.Clock
	if clock.ObserveAt(m.HLC, at.present) != nil || !clock.HasRoom(at.present) && r.ceiling.Await(deadline) != nil {
		return results, nil
	}
	r.ticker.Standstill.Check(at.now)
	s, ok := r.scratch.Get().(*stepScratch)
	if !ok {
		s = new(stepScratch)
	}
	defer r.scratch.Put(s)
	batches := s.batches[:0]
	for i := range m.Steps {
		if i%UpcomingKeys == 0 {
			r.prefetchSteps(&s.upcoming, m.Steps[i:min(i+UpcomingKeys, len(m.Steps))])
		}
		p := r.partitions.of(m.Steps[i].Slot)
		if !p.open.Load() {
			continue
		}
		if !p.mu.TryLock() {
			r.commitWaiters.hand(batches) // this partition may be in a long step
			p.mu.Lock()
			at, batches = readClocks(r.view), batches[:0]
			r.ticker.Standstill.Check(at.now)
		}
		var last uint64
		// The coordinator has stopped waiting, so nobody might release a lock.
		if late := m.Steps[i].Kind == wire.SlotLock && at.now > deadline; !late {
			last, batches = p.stepSlotLocked(at, m, i, &results[i], batches)
		}
		p.mu.Unlock()
		if results[i].Done && last > p.durable.Load() {
			seen = append(seen, stored{part: p, batch: last})
		}
	}
	r.commitWaiters.hand(batches)
	clear(batches)
	s.batches = batches
	return results, seen
}

// stepSlotLocked does step i of a request, and appends the batches that it stored. It also returns the batch that the result waits for.
func (p *partition) stepSlotLocked(at instant, m *wire.MultiStep, i int, result *wire.SlotResult, batches []stored) (last uint64, _ []stored) {
	p.present = at.present
	defer p.returnLocked(p.borrowLocked(), nil)
	p.node.receipts.trail.HearStep(uint16(p.number), m, i)
	p.core.StepSlot(at.now, m, i, result)
	last = p.core.Applied()
	return last, p.readyLocked(at.now, batches)
}

func (r *slotStepper) drop(d wire.SlotDrop) {
	p := r.partitions.of(d.Slot)
	if !p.open.Load() {
		return
	}
	p.mu.Lock()
	batches := p.stepLocked(r.view.Time(), nil, func(now dynamo.Time) { p.core.DropSlot(now, d) })
	p.mu.Unlock()
	r.commitWaiters.hand(batches)
}

func (r *slotStepper) prefetchSteps(u *Upcoming, steps []wire.SlotStep) {
	for i := range steps {
		if step := &steps[i]; len(step.Keys) > 0 {
			u.Add(step.Keys[0].Ref, step.Slot)
		} else if step.Kind == wire.SlotApply && step.Entry != nil {
			u.AddKeyRow(step.Entry.Keys[0], step.Slot, true)
		} else {
			r.partitions.of(step.Slot).prefetchCore()
		}
	}
	r.prefetcher.keys(u)
}

func (r *slotStepper) deadlineOf(m *wire.MultiStep) dynamo.Time {
	return r.view.Time() + dynamo.Time(m.Budget)*dynamo.Millisecond
}

// awaitAll reports whether batches become durable by a deadline. The last batch usually takes longest, so one wait is enough.
func awaitAll(batches []stored, deadline dynamo.Time) bool {
	for _, b := range slices.Backward(batches) {
		if err := b.part.await(b.batch, deadline); err != nil {
			return false
		}
	}
	return true
}
