package multislot

import (
	"maps"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Courier carries the multi-steps of this node's transactions, each on its coordinator's goroutine.
type Courier struct {
	Replicas
	idle sync.Pool // of *sentSteps

	mu      sync.Mutex
	last    uint64 // the ID of the latest message
	waiting map[uint64]*sentSteps
	drops   map[object.NodeID][]wire.SlotDrop // that wait for a message
	flushes bool                              // a timer will send them
}

// sentSteps is span.MultiCall.Owner.
type sentSteps struct {
	deadline timing.Time
	seen     []Batch // of this node

	// Of a peer:
	results []wire.SlotResult // guarded by Courier.mu
	replied *view.Latch       // expects an event while Courier.waiting has the steps
}

const (
	// lookAgainAfter is how often a call that waits for a peer checks that the peer is neither down nor overdue.
	lookAgainAfter = 10 * timing.Millisecond
	// Drops get a message of their own after maxDropWait, or when so many wait for one node.
	maxDropWait, maxWaitingDrops = 20 * time.Millisecond, 256
)

// NewCourier returns the courier of a node.
func NewCourier(replicas Replicas) *Courier {
	return &Courier{Replicas: replicas, waiting: make(map[uint64]*sentSteps), drops: make(map[object.NodeID][]wire.SlotDrop)}
}

// Ring implements span.Courier.
func (c *Courier) Ring() *ring.Ring { return c.View.Ring() }

// Healthy implements span.Courier.
func (c *Courier) Healthy(id object.NodeID) bool {
	v := c.View
	return v.SicknessOf(id) == sickness.Healthy && (id == v.ID || v.Reachable(id) && !c.Links.Crowded(id))
}

// Send implements span.Courier.
func (c *Courier) Send(call *span.MultiCall) {
	m := &call.Message
	sent, ok := c.idle.Get().(*sentSteps)
	if !ok {
		sent = &sentSteps{replied: view.NewLatch()}
	}
	call.Owner, sent.deadline = sent, c.Deadline(&m.Header)
	if call.To == c.View.ID {
		call.Results, sent.seen = c.Local.Step(m, sent.deadline, sent.seen[:0])
		return
	}
	sent.replied.Expect()
	c.mu.Lock()
	c.last++
	m.ID, m.Drops, c.waiting[c.last] = c.last, c.drops[call.To], sent
	delete(c.drops, call.To)
	c.mu.Unlock()
	if taken := c.Links.Send(call.To, m); !taken {
		sent.deadline = 0
	}
}

// Drop implements span.Courier.
func (c *Courier) Drop(to object.NodeID, d wire.SlotDrop) {
	if to == c.View.ID {
		c.Local.Drop(d)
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

// Await implements span.Courier.
func (c *Courier) Await(call *span.MultiCall) {
	sent := call.Owner.(*sentSteps)
	call.Owner = nil
	defer c.idle.Put(sent)
	if call.To == c.View.ID {
		if durable := c.Local.AwaitDurable(sent.seen, sent.deadline); !durable {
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

func (c *Courier) awaitReply(from object.NodeID, sent *sentSteps) {
	v := c.View
	for now := v.Time(); now < sent.deadline && v.Awaited(from); now = v.Time() {
		if replied := sent.replied.Wait(min(sent.deadline, now+lookAgainAfter), v.Time); replied {
			return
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
	if sent := c.waiting[m.ID]; sent != nil {
		delete(c.waiting, m.ID)
		sent.results = m.Results
		sent.replied.Arrive()
	}
}
