package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/multislot/multiread"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/internal/worker"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// MultiRead is the part of a Call that reads keys of several slots with one message to each node. Each slot is read atomically, but the
// whole call is not. The operation must read no elements, and its level must be below LINEAR. The call's Slot and Deadline are ignored.
//
// The call succeeds if the replicas agree in all slots. Otherwise it fails with ErrBySlot.
type MultiRead struct {
	SlotOf func(object.KeyRef) object.Slot

	of      *multiReads
	read    *multiread.Read // nil if the call has not begun
	number  uint64
	replies chan multiReply
}

// ErrBySlot says that a call with a MultiRead must be split. Offer each part to EvalSlot, and start a call for each part that it refuses.
var ErrBySlot = errors.New("cluster: the keys must be read slot by slot")

// EvalSlot evaluates the part of the operation that is in one slot, if the replicas have agreed there. The part must name its keys in the
// order of the whole operation.
func (m *MultiRead) EvalSlot(part Op, slot object.Slot) bool {
	if m.read == nil {
		return false
	}
	e := m.of.evaluator()
	defer m.of.evaluators.Put(e)
	return e.EvalSlot(m.read, part, slot)
}

type multiReply struct {
	from    object.NodeID // this node: its own rows have become durable
	message *wire.MultiReadReply
}

// multiReads drives the multi-reads of a node, each on its caller's goroutine. It is their multiread.Host.
type multiReads struct {
	view       *view.View
	links      Links
	hedger     *hedger
	hasRoom    func(bytes int) bool
	sick       func(object.NodeID) bool
	replica    slotReader
	evaluators sync.Pool // of *multiread.Evaluator

	mu        sync.Mutex
	last      uint64 // the number of the latest read
	waiting   map[uint64]chan multiReply
	slow      object.NodeID
	slowUntil dynamo.Time
}

// avoidSlowFor is how long multi-reads avoid a node that other replicas have overtaken.
const avoidSlowFor = 1000 * dynamo.Millisecond

func newMultiReads(ctx context.Context, o *Options, n *Node) *multiReads {
	return &multiReads{
		view: n.view, links: n.links, hedger: &n.hedger, hasRoom: o.HasRoom, sick: n.view.Sick, waiting: make(map[uint64]chan multiReply),
		replica: slotReader{
			view: n.view, links: n.links, partitions: n.partitions, prefetcher: &n.prefetcher, commitWaiters: n.commitWaiters, ceiling: n.ceiling,
			workers: worker.NewPool(ctx, &n.done), maxServing: int32(o.Sizes.PeerRequests),
		},
	}
}

func (rs *multiReads) start(c *Call, now dynamo.Time) {
	if !rs.usable() || c.Linear() {
		c.end(ErrBySlot)
		return
	}
	rs.begin(c.MultiRead, now, multiread.Options{Keys: c.Op.Reads().Keys, Level: c.ReadLevel.Level})
	c.pending = true
	if c.MultiRead.read.Done() {
		rs.finish(c)
	}
}

func (rs *multiReads) usable() bool { return !rs.view.Alone() && !rs.view.Sick(rs.view.ID) }

// begin starts a read, which the caller must await. It adds the node's part of the options.
func (rs *multiReads) begin(m *MultiRead, now dynamo.Time, o multiread.Options) {
	o.Self, o.Inc, o.Ring, o.DC, o.Timeout = rs.view.ID, rs.view.Inc, rs.view.Ring(), rs.view.DC, rs.view.Timeout
	o.SlotOf, o.HasRoom, o.Sick = m.SlotOf, rs.hasRoom, rs.sick
	// There is room for two rounds, and for the late replies of the previous window. A further reply counts as lost.
	m.of, m.replies = rs, make(chan multiReply, 4*min(len(o.Ring.Members()), len(o.Keys)*o.Ring.Replicas()))
	rs.mu.Lock()
	rs.last++
	m.number, o.Number, rs.waiting[rs.last] = rs.last, rs.last, m.replies
	if now < rs.slowUntil {
		o.Avoid = rs.slow
	}
	rs.mu.Unlock()
	rs.hedger.CountRead()
	m.read = multiread.Start(now, rs, o)
}

// finish waits for the end of a pending call's read, and evaluates the call.
func (rs *multiReads) finish(c *Call) {
	m := c.MultiRead
	rs.await(m)
	c.end(ErrBySlot)
	e := rs.evaluator()
	defer rs.evaluators.Put(e)
	if whole := e.Eval(m.read, c.Op); whole {
		c.end(nil)
	}
}

func (rs *multiReads) await(m *MultiRead) {
	for !m.read.Done() {
		var due <-chan time.Time
		if len(m.replies) == 0 { // a reply that has waited for this goroutine is not late
			due = time.After(time.Duration(m.read.NextTick() - rs.view.Time()))
		}
		select {
		case <-due:
			m.read.Tick(rs.view.Time())
		case r := <-m.replies:
			if r.from == rs.view.ID {
				m.read.OwnDurable(rs.view.Time(), r.message.ID)
			} else {
				m.read.Receive(rs.view.Time(), r.from, r.message)
			}
		}
	}
	rs.mu.Lock()
	delete(rs.waiting, m.number)
	if m.read.Slow != 0 {
		rs.slow, rs.slowUntil = m.read.Slow, rs.view.Time()+avoidSlowFor
	}
	rs.mu.Unlock()
}

func (rs *multiReads) evaluator() *multiread.Evaluator {
	if e, ok := rs.evaluators.Get().(*multiread.Evaluator); ok {
		return e
	}
	return new(multiread.Evaluator)
}

// receive passes a reply to its read. It does not wait.
func (rs *multiReads) receive(from object.NodeID, m *wire.MultiReadReply) {
	if err := rs.view.Clock.Observe(m.HLC); err != nil {
		m = &wire.MultiReadReply{Header: m.Header, Status: wire.StatusDrift} // the full operations report the node's clock
	}
	rs.mu.Lock()
	replies := rs.waiting[multiread.NumberOf(m.ID)]
	rs.mu.Unlock()
	select {
	case replies <- multiReply{from, m}:
	default:
	}
}

// ReadOwn implements multiread.Host.
func (rs *multiReads) ReadOwn(m *wire.MultiRead) (slots []wire.SlotReply, durable bool) {
	slots, seen := rs.replica.read(m)
	if len(seen) > 0 {
		rs.replica.workers.Go(func() {
			if durable := awaitAll(seen, rs.replica.deadline(m)); durable {
				rs.receive(rs.view.ID, &wire.MultiReadReply{Header: m.Header})
			}
		})
	}
	return slots, len(seen) == 0
}

// Now implements multiread.Host.
func (rs *multiReads) Now() object.HLC { return rs.view.Clock.Read() }

// Alive implements multiread.Host. A node whose queue is full is not asked.
func (rs *multiReads) Alive(id object.NodeID) bool {
	return rs.view.Reachable(id) && !rs.links.Crowded(id)
}

// Send implements multiread.Host.
func (rs *multiReads) Send(to object.NodeID, m wire.Message) bool { return rs.links.Send(to, m) }

// Speculate implements multiread.Host.
func (rs *multiReads) Speculate(questions int) bool { return rs.hedger.Speculate(questions) }
