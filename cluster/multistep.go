package cluster

import (
	"maps"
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
	replica  slotStepper
	upgraded func() bool // all members have wire.FeatureLevel5

	mu      sync.Mutex
	last    uint64 // the ID of the latest message
	waiting map[uint64]chan *wire.MultiStepReply
	drops   map[object.NodeID][]wire.SlotDrop // that wait for a message
	flushes bool                              // a timer will send them
}

var _ span.Courier = (*courier)(nil)

// sentSteps is span.MultiCall.Owner.
type sentSteps struct {
	deadline dynamo.Time
	reply    chan *wire.MultiStepReply // of a peer
	seen     []stored                  // of this node
}

const (
	// lookAgainAfter is how often a call that waits for a peer checks that the peer is still reachable.
	lookAgainAfter = 25 * dynamo.Millisecond
	// Drops get a message of their own after maxDropWait, or when so many wait for one node.
	maxDropWait, maxWaitingDrops = 20 * time.Millisecond, 256
)

func newCourier(n *Node) *courier {
	return &courier{
		replica: slotStepper{slotReader: &n.multiReads.replica, ticker: n.ticker}, upgraded: n.pubsub.Upgraded,
		waiting: make(map[uint64]chan *wire.MultiStepReply), drops: make(map[object.NodeID][]wire.SlotDrop),
	}
}

// Ring implements span.Courier.
func (c *courier) Ring() *ring.Ring {
	if !c.upgraded() {
		return nil
	}
	return c.replica.view.Ring()
}

// Healthy implements span.Courier.
func (c *courier) Healthy(id object.NodeID) bool {
	v := c.replica.view
	return v.SicknessOf(id) == sickness.Healthy && (id == v.ID || v.Reachable(id) && !c.replica.links.Crowded(id))
}

// Send implements span.Courier.
func (c *courier) Send(call *span.MultiCall) {
	r, m := &c.replica, &call.Message
	sent := &sentSteps{deadline: r.deadlineOf(m)}
	call.Owner = sent
	if call.To == r.view.ID {
		call.Results, sent.seen = r.step(m, sent.deadline)
		return
	}
	sent.reply = make(chan *wire.MultiStepReply, 1)
	c.mu.Lock()
	c.last++
	m.ID, m.Drops, c.waiting[c.last] = c.last, c.drops[call.To], sent.reply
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
		c.replica.running.Go(c.flushLater)
	}
	c.mu.Unlock()
	if full {
		c.flush()
	}
}

func (c *courier) flushLater() {
	time.Sleep(maxDropWait)
	c.mu.Lock()
	c.flushes = false
	c.mu.Unlock()
	c.flush()
}

// flush sends the drops that no other message has taken.
func (c *courier) flush() {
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
	if sent.reply == nil {
		if durable := awaitAll(sent.seen, sent.deadline); !durable {
			call.Results = nil
		}
		return
	}
	call.Results = c.awaitReply(call.To, sent)
	c.mu.Lock()
	delete(c.waiting, call.Message.ID)
	c.mu.Unlock()
}

func (c *courier) awaitReply(from object.NodeID, sent *sentSteps) []wire.SlotResult {
	v := c.replica.view
	for {
		var due <-chan time.Time
		if len(sent.reply) == 0 { // a reply that has waited for this goroutine is not late
			left := sent.deadline - v.Time()
			if left <= 0 || !v.Reachable(from) {
				return nil
			}
			due = time.After(time.Duration(min(left, lookAgainAfter)))
		}
		select {
		case <-due:
		case m := <-sent.reply:
			return m.Results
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
	reply := c.waiting[m.ID]
	c.mu.Unlock()
	select {
	case reply <- m:
	default:
	}
}

// slotStepper does the MultiSteps of this node and of its peers, one partition after the other.
type slotStepper struct {
	*slotReader
	ticker   *ticker.Ticker
	stepping atomic.Int32 // the peers' requests under way
}

// serve answers a peer on a new goroutine, since the link must not wait for a partition in a long step.
func (r *slotStepper) serve(from object.NodeID, m *wire.MultiStep) {
	answer := func(status wire.Status, results []wire.SlotResult) {
		if len(m.Steps) > 0 {
			h := r.view.Header(m.ID)
			h.Asker = m.Asker
			r.links.Send(from, &wire.MultiStepReply{Header: h, Status: status, Results: results})
		}
	}
	if stepping := r.stepping.Add(1); stepping > maxServing {
		r.stepping.Add(-1)
		answer(wire.StatusOverloaded, nil)
		return
	}
	deadline := r.deadlineOf(m)
	r.running.Go(func() {
		defer r.stepping.Add(-1)
		results, seen := r.step(m, deadline)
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

// step returns the results of a request, and the batches that must be durable before they count.
func (r *slotStepper) step(m *wire.MultiStep, deadline dynamo.Time) (results []wire.SlotResult, seen []stored) {
	results = make([]wire.SlotResult, len(m.Steps))
	r.warmSteps(m)
	at, clock := readClocks(r.view), r.view.Clock
	if clock.ObserveAt(m.HLC, at.present) != nil || !clock.HasRoom(at.present) && r.ceiling.Await(deadline) != nil {
		return results, nil
	}
	r.ticker.Standstill.Check(at.now)
	var batches []stored
	for i := range m.Steps {
		if i%UpcomingKeys == 0 {
			r.prefetchSteps(m.Steps[i:min(i+UpcomingKeys, len(m.Steps))])
		}
		p := r.partitions.of(m.Steps[i].Slot)
		if p.core == nil {
			continue
		}
		if !p.mu.TryLock() {
			r.commitWaiters.hand(batches) // this partition may be in a long step
			p.mu.Lock()
			at, batches = readClocks(r.view), nil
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
	return results, seen
}

// stepSlotLocked does step i of a request, and appends the batches that it stored. It also returns the batch that the result waits for.
func (p *partition) stepSlotLocked(at instant, m *wire.MultiStep, i int, result *wire.SlotResult, batches []stored) (last uint64, _ []stored) {
	p.present = at.present
	defer p.returnLocked(p.borrowLocked(), nil)
	p.core.StepSlot(at.now, m, i, result)
	last = p.core.Applied()
	return last, p.readyLocked(at.now, batches)
}

func (r *slotStepper) drop(d wire.SlotDrop) {
	p := r.partitions.of(d.Slot)
	if p.core == nil {
		return
	}
	p.mu.Lock()
	batches := p.stepLocked(r.view.Time(), nil, func(now dynamo.Time) { p.core.DropSlot(now, d) })
	p.mu.Unlock()
	r.commitWaiters.hand(batches)
}

func (r *slotStepper) prefetchSteps(steps []wire.SlotStep) {
	s, ok := r.idle.Get().(*slotScratch)
	if !ok {
		s = new(slotScratch)
	}
	defer r.idle.Put(s)
	for i := range steps {
		if step := &steps[i]; len(step.Keys) > 0 {
			s.upcoming.Add(step.Keys[0].Ref, step.Slot)
		} else {
			r.partitions.of(step.Slot).prefetchCore()
		}
	}
	r.prefetcher.keys(&s.upcoming)
}

// warmSteps waits for the rows that locks and comparisons name. The Accept of an entry has brought the rows for SlotApply.
func (r *slotStepper) warmSteps(m *wire.MultiStep) {
	w := r.prefetcher.warmer
	if !w.Cold() {
		return
	}
	rows := w.Rows()
	for i := range m.Steps {
		step := &m.Steps[i]
		for _, k := range step.Keys {
			rows.Add(step.Slot, k.Ref, nil)
			refs, _ := object.DecodeRefs(nil, 0, k.Refs) // the step meets the error again
			for _, e := range refs {
				if step.Kind == wire.SlotLock && len(e.Sub) > 0 {
					rows.Add(step.Slot, k.Ref, e.Sub)
				}
			}
		}
	}
	w.Wait(rows)
}

func (r *slotStepper) deadlineOf(m *wire.MultiStep) dynamo.Time {
	return r.view.Time() + dynamo.Time(m.Budget)*dynamo.Millisecond
}

// awaitAll reports whether batches become durable by a deadline.
func awaitAll(batches []stored, deadline dynamo.Time) bool {
	for _, b := range batches {
		if err := b.part.await(b.batch, deadline); err != nil {
			return false
		}
	}
	return true
}
