package multislot

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Courier carries the multi-steps of this node's transactions, each on its coordinator's goroutine.
type Courier struct {
	Replicas
	idleCalls   sync.Pool // of *span.MultiCall
	idleLatches sync.Pool // of *view.Latch

	mu      sync.Mutex
	last    uint64 // the ID of the latest message
	waiting map[uint64]*span.MultiCall
	drops   map[object.NodeID][]wire.SlotDrop // that wait for a message
	flushes bool                              // a timer will send them
}

// sentSteps is span.MultiCall.Owner.
type sentSteps struct {
	deadline timing.Time
	seen     []Batch // of this node
	// replied expects an event for the peer's reply; nil unless Await waits for it. Courier.mu guards it, and the Results of a waiting call.
	replied *view.Latch
}

// Drops get a message of their own after maxDropWait, or when so many wait for one node.
const maxDropWait, maxWaitingDrops = 20 * time.Millisecond, 256

// NewCourier returns the courier of a node.
func NewCourier(replicas Replicas) *Courier {
	return &Courier{Replicas: replicas, waiting: make(map[uint64]*span.MultiCall), drops: make(map[object.NodeID][]wire.SlotDrop)}
}

// Ring implements span.Courier.
func (c *Courier) Ring() *ring.Ring { return c.View.Ring() }

// Healthy implements span.Courier.
func (c *Courier) Healthy(id object.NodeID) bool {
	v := c.View
	p := v.Peer(id)
	reachable := id == v.ID || p.Alive && !c.Links.Crowded(id)
	return reachable && !p.Sick()
}

// NewCall implements span.Courier.
func (c *Courier) NewCall() *span.MultiCall {
	if call, ok := c.idleCalls.Get().(*span.MultiCall); ok {
		return call
	}
	return &span.MultiCall{Owner: new(sentSteps)}
}

// Recycle implements span.Courier. A message without a reply may still be in the queue of its link.
func (c *Courier) Recycle(calls []*span.MultiCall) {
	for _, call := range calls {
		if call.Results != nil {
			call.Reset()
			c.idleCalls.Put(call)
		}
	}
}

// Send implements span.Courier.
func (c *Courier) Send(call *span.MultiCall) {
	m, sent := &call.Message, call.Owner.(*sentSteps)
	sent.deadline = c.Deadline(&m.Header)
	if call.To == c.View.ID {
		call.Results, sent.seen = c.Local.Step(m, sent.deadline, sent.seen[:0])
		return
	}
	c.mu.Lock()
	c.last++
	m.ID, m.Drops, c.waiting[c.last] = c.last, c.drops[call.To], call
	delete(c.drops, call.To)
	c.mu.Unlock()
	if taken := c.Links.Send(call.To, m); !taken {
		sent.deadline = 0
	}
}

// Drop implements span.Courier.
func (c *Courier) Drop(to object.NodeID, d wire.SlotDrop) {
	if to == c.View.ID {
		c.Local.Drop([]wire.SlotDrop{d})
		return
	}
	c.mu.Lock()
	c.drops[to] = append(c.drops[to], d)
	full := len(c.drops[to]) >= maxWaitingDrops
	if !c.flushes {
		c.flushes = true
		c.Workers.Go(c.flushLater)
	}
	c.mu.Unlock()
	if full {
		c.Flush()
	}
}

func (c *Courier) flushLater() {
	time.Sleep(maxDropWait)
	c.mu.Lock()
	c.flushes = false
	c.mu.Unlock()
	c.Flush()
}

// Flush implements span.Courier.
func (c *Courier) Flush() {
	c.mu.Lock()
	drops := maps.Clone(c.drops)
	clear(c.drops)
	c.mu.Unlock()
	for to, some := range drops {
		c.Links.Send(to, &wire.MultiStep{Header: c.View.Header(0), Drops: some})
	}
}

// Await implements span.Courier. Its goroutine is woken once, when the last call ends.
func (c *Courier) Await(calls []*span.MultiCall) {
	replied, ok := c.idleLatches.Get().(*view.Latch)
	if !ok {
		replied = view.NewLatch()
	}
	for until := c.expect(calls, replied); until != 0; until = c.expect(calls, replied) {
		if all := replied.Wait(until, c.View.Time); all {
			break
		}
	}
	c.idleLatches.Put(replied)
	for _, call := range calls {
		if sent := call.Owner.(*sentSteps); call.To == c.View.ID && !c.Local.AwaitDurable(sent.seen, sent.deadline) {
			call.Results = nil
		}
	}
}

// expect makes a latch expect the missing replies, and gives up the replies that are late. A reply that has already arrived is not late.
// It returns the earliest deadline; 0 if no reply is missing.
func (c *Courier) expect(calls []*span.MultiCall, replied *view.Latch) (until timing.Time) {
	now := c.View.Time()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, call := range calls {
		if c.waiting[call.Message.ID] != call {
			continue
		}
		sent := call.Owner.(*sentSteps)
		if now >= sent.deadline || !c.View.Awaited(call.To) {
			c.endLocked(call, nil)
			continue
		}
		if sent.replied == nil {
			sent.replied = replied
			replied.Expect()
		}
		until = min(cmp.Or(until, sent.deadline), sent.deadline)
	}
	return until
}

// endLocked ends a waiting call, which its goroutine may then use again.
func (c *Courier) endLocked(call *span.MultiCall, results []wire.SlotResult) {
	delete(c.waiting, call.Message.ID)
	sent := call.Owner.(*sentSteps)
	replied := sent.replied
	call.Results, sent.replied = results, nil
	if replied != nil {
		replied.Arrive()
	}
}

// GiveUp ends the calls that wait for a peer which is down or overdue. It does not wait.
func (c *Courier) GiveUp(peer object.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, call := range c.waiting {
		if call.To == peer {
			c.endLocked(call, nil)
		}
	}
}

// Receive passes a reply to its call. It does not wait.
func (c *Courier) Receive(m *wire.MultiStepReply) {
	v := c.View
	if m.Asker != v.Inc {
		return
	}
	if err := v.Clock.Observe(m.HLC); err != nil {
		m = &wire.MultiStepReply{Header: m.Header, Status: wire.StatusDrift} // the full operations report the node's clock
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if call := c.waiting[m.ID]; call != nil {
		c.endLocked(call, m.Results)
	}
}
