package multislot

import (
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/multiread"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Read is the state of one multi-read. The zero value has not begun.
type Read struct {
	of      *Reader
	read    *multiread.Read
	number  uint64
	replies chan multiReply
}

// Done reports whether Reader.Await would return at once. REQUIRES: the read has begun.
func (m *Read) Done() bool { return m.read.Done() }

// Eval is that of multiread.Evaluator. A read that has not begun finds every part Unsteady. REQUIRES: the read has ended.
func (m *Read) Eval(op request.Op, p multiread.Part) multiread.Result {
	if m.read == nil {
		return multiread.Unsteady
	}
	e := m.of.evaluator()
	defer m.of.evaluators.Put(e)
	return e.Eval(m.read, op, p)
}

// Steady is that of multiread.Read.
func (m *Read) Steady(p multiread.Part) bool { return m.read != nil && m.read.Steady(p) }

// Recheck runs multiread.Read.Recheck to its end, and returns whether the read is Confirmed.
func (m *Read) Recheck(ran bool) (confirmed bool) {
	if m.read == nil {
		return true
	}
	rs := m.of
	for len(m.replies) > 0 { // late replies would take the room of new ones
		<-m.replies
	}
	rs.mu.Lock()
	rs.waiting[m.number] = m.replies
	rs.mu.Unlock()
	m.read.Recheck(rs.View.Time(), ran)
	rs.Await(m)
	return m.read.Confirmed()
}

type multiReply struct {
	from    object.NodeID // this node: its own rows have become durable
	message *wire.MultiReadReply
}

// Hedger limits how often the node's reads ask further replicas. See dynamo.Pace.
type Hedger interface {
	CountRead()
	Hedge(questions int) bool
}

// Reader drives the multi-reads of a node, each on its caller's goroutine. It is their multiread.Host.
type Reader struct {
	Replicas
	hedger     Hedger
	secret     *object.Secret
	hasRoom    func(bytes int) bool
	sick       func(object.NodeID) bool // View.Sick, bound once
	evaluators sync.Pool                // of *multiread.Evaluator

	mu        sync.Mutex
	last      uint64 // the number of the latest read
	waiting   map[uint64]chan multiReply
	slow      object.NodeID
	slowUntil timing.Time
}

// avoidSlowFor is how long multi-reads avoid a node that other replicas have overtaken.
const avoidSlowFor = 1000 * timing.Millisecond

// NewReader returns the reader of a node. hasRoom is cluster.Options.HasRoom.
func NewReader(replicas Replicas, hedger Hedger, secret object.Secret, hasRoom func(bytes int) bool) *Reader {
	return &Reader{
		Replicas: replicas, hedger: hedger, secret: &secret, hasRoom: hasRoom, sick: replicas.View.Sick, waiting: make(map[uint64]chan multiReply),
	}
}

// Usable reports whether a read may begin.
func (rs *Reader) Usable() bool { return !rs.View.Alone() && !rs.View.Sick(rs.View.ID) }

// Begin starts a read, and adds the node's part of the options. Either Await or Each must follow.
func (rs *Reader) Begin(m *Read, now timing.Time, o multiread.Options) {
	o.Self, o.Inc = rs.View.ID, rs.View.Inc
	o.Ring, o.Timeout = rs.View.Ring(), rs.View.Timeout
	o.HasRoom, o.Sick = rs.hasRoom, rs.sick
	o.Secret = rs.secret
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

// Each waits for the end of a read, and calls see for each key on which the replicas agree.
func (rs *Reader) Each(m *Read, see func(key int, in *object.Input, v *object.View)) {
	rs.Await(m)
	e := rs.evaluator()
	defer rs.evaluators.Put(e)
	e.Each(m.read, see)
}

// Await waits for the end of a read.
func (rs *Reader) Await(m *Read) {
	for !m.read.Done() {
		var due <-chan time.Time
		if len(m.replies) == 0 { // a reply that has waited for this goroutine is not late
			due = time.After(time.Duration(m.read.NextTick() - rs.View.Time()))
		}
		select {
		case <-due:
			m.read.Tick(rs.View.Time())
		case r := <-m.replies:
			if r.from == rs.View.ID {
				m.read.OwnDurable(rs.View.Time(), r.message.ID)
			} else {
				m.read.Receive(rs.View.Time(), r.from, r.message)
			}
		}
	}
	rs.mu.Lock()
	delete(rs.waiting, m.number)
	if m.read.Slow != 0 {
		rs.slow, rs.slowUntil = m.read.Slow, rs.View.Time()+avoidSlowFor
	}
	rs.mu.Unlock()
}

func (rs *Reader) evaluator() *multiread.Evaluator {
	if e, ok := rs.evaluators.Get().(*multiread.Evaluator); ok {
		return e
	}
	return new(multiread.Evaluator)
}

// Receive passes a reply to its read. It does not wait.
func (rs *Reader) Receive(from object.NodeID, m *wire.MultiReadReply) {
	if err := rs.View.Clock.Observe(m.HLC); err != nil {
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
func (rs *Reader) ReadOwn(m *wire.MultiRead) (slots []wire.SlotReply, durable bool) {
	slots, seen := rs.Local.Read(m)
	if len(seen) > 0 {
		rs.Workers.Go(func() {
			if durable := rs.Local.AwaitDurable(seen, rs.Deadline(&m.Header)); durable {
				rs.Receive(rs.View.ID, &wire.MultiReadReply{Header: m.Header})
			}
		})
	}
	return slots, len(seen) == 0
}

// Now implements multiread.Host.
func (rs *Reader) Now() object.HLC { return rs.View.Clock.Read() }

// Alive implements multiread.Host. A node whose queue is full is not asked.
func (rs *Reader) Alive(id object.NodeID) bool {
	return rs.View.Reachable(id) && !rs.Links.Crowded(id)
}

// Send implements multiread.Host.
func (rs *Reader) Send(to object.NodeID, m wire.Message) bool { return rs.Links.Send(to, m) }

// Hedge implements multiread.Host.
func (rs *Reader) Hedge(questions int) bool { return rs.hedger.Hedge(questions) }
