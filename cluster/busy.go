package cluster

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// busyNodes records which nodes run a large step: one that reads or writes thousands of rows, or megabytes. Such a step holds its
// partition's mutex, and for some time the store. Operations that depend on a busy node do not time out.
//
// A node is busy only for as long as the work that it has counted can take. So a disk that hangs does not make it busy.
type busyNodes struct {
	node *Node
	self atomic.Bool // this node is busy

	// A large batch can fill the store's write buffer, so that later batches wait although it is durable.
	watching atomic.Bool  // steps is not empty: batches are counted
	storing  atomic.Int32 // batches that the store has not taken yet
	stored   atomic.Bool  // the store has taken a batch since the last tick

	mu       sync.Mutex // taken with the mutexes of partitions held
	steps    []*largeStep
	nodes    map[object.NodeID]dynamo.Time // until when operations wait for a node; this node is among them
	storedAt dynamo.Time                   // when no batch was last seen waiting for the store
	notified dynamo.Time                   // when the other members were last notified
}

// largeStep is kept until it has ended and is due.
type largeStep struct {
	part  *partition
	began dynamo.Time
	due   dynamo.Time // when it should have ended
	ended bool        // the mutex was released
	batch uint64      // the partition's latest batch at that time

	commit dynamo.Time // what its batches may take to become durable. The partition's mutex guards it
}

const (
	// busyAfter is how long a large step must have taken until the node counts as busy.
	busyAfter = 50 * dynamo.Millisecond
	// notifyEvery is how often a busy node notifies the other members.
	notifyEvery = 100 * dynamo.Millisecond
	// A large step is due after dueBase, plus dueFactor times the time of the work that was counted.
	dueBase   = 1000 * dynamo.Millisecond
	dueFactor = 4
)

// stepMeter counts the work of a partition's step. The partition's mutex guards it.
type stepMeter struct {
	on    bool        // a step is under way, on a ring of several nodes
	work  dynamo.Work // not yet added to large
	large *largeStep  // nil while the step is small
}

// applyLocked stores a batch of the step, and counts it.
func (p *partition) applyLocked(ws []object.Write, freeing bool) (object.Commit, error) {
	if freeing {
		return p.node.store.ApplyFreeing(ws)
	}
	if !p.meter.on {
		return p.node.store.Apply(ws)
	}
	w := dynamo.Work{Rows: len(ws)}
	for i := range ws {
		w.Bytes += len(ws[i].Row)
	}
	if p.workedLocked(w); p.meter.large != nil {
		p.meter.large.commit += w.Time()
	}
	if b := &p.node.busyNodes; b.watching.Load() {
		b.storing.Add(1)
		defer b.storing.Add(-1)
		defer b.stored.Store(true)
	}
	return p.node.store.Apply(ws)
}

// meteredLocked returns fn, which also counts the rows of a scan.
func (p *partition) meteredLocked(fn func(key, row []byte) bool) func(key, row []byte) bool {
	if !p.meter.on {
		return fn
	}
	return func(key, row []byte) bool {
		p.workedLocked(dynamo.Work{Rows: 1, Bytes: len(row)})
		return fn(key, row)
	}
}

// workedLocked counts work that the step under way has done or is about to do.
func (p *partition) workedLocked(w dynamo.Work) {
	m := &p.meter
	if !m.on {
		return
	}
	m.work.Rows += w.Rows
	m.work.Bytes += w.Bytes
	if t := m.work.Time(); t > 0 {
		m.work, m.large = dynamo.Work{}, p.node.busyNodes.grow(m.large, p, t)
	}
}

// grow gives a step time for more work. If s is nil, the step becomes a large one.
func (b *busyNodes) grow(s *largeStep, p *partition, t dynamo.Time) *largeStep {
	now := b.node.Time()
	b.mu.Lock()
	defer b.mu.Unlock()
	if s == nil {
		s = &largeStep{part: p, began: now, due: now + dueBase}
		b.steps = append(b.steps, s)
		b.watching.Store(true)
		b.node.ticker.need(now)
	}
	s.due = max(s.due, now) + dueFactor*t
	return s
}

// end records that a large step releases its mutex. From now on only a large batch keeps the node busy.
func (b *busyNodes) end(s *largeStep, batch uint64) {
	now := b.node.Time()
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.counts(now) {
		b.markLocked(b.node.id, now+b.node.timeout)
	}
	s.ended, s.batch, s.due = true, batch, min(s.due, now+dueFactor*s.commit)
}

// counts reports whether the step makes its node busy.
func (s *largeStep) counts(now dynamo.Time) bool { return now-s.began >= busyAfter && now < s.due }

// tick marks this node as busy while it has a large step, and notifies the other members. Only the ticker calls it.
func (b *busyNodes) tick(now dynamo.Time) {
	n := b.node
	notify := b.refresh(now)
	if b.watching.Load() || b.self.Load() {
		n.ticker.need(now)
	}
	if !notify {
		return
	}
	notice := &wire.Notice{Header: n.header(0), What: dynamo.NoticeBusy}
	notice.Budget = uint32(max(1, n.timeout/dynamo.Millisecond))
	for _, id := range n.others() {
		n.links.Send(id, notice)
	}
}

// refresh reports whether it is time to notify the other members.
func (b *busyNodes) refresh(now dynamo.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stored.Swap(false) || b.storing.Load() == 0 {
		b.storedAt = now
	}
	storeFull := now-b.storedAt >= busyAfter
	busy := slices.ContainsFunc(b.steps, func(s *largeStep) bool {
		return s.counts(now) && (!s.ended || s.part.durable.Load() < s.batch || storeFull)
	})
	if len(b.steps) > 0 {
		b.steps = slices.DeleteFunc(b.steps, func(s *largeStep) bool { return s.ended && now >= s.due })
		b.watching.Store(len(b.steps) > 0)
	}
	if !busy {
		if b.self.Load() && b.nodes[b.node.id] <= now {
			b.self.Store(false)
		}
		return false
	}
	b.markLocked(b.node.id, now+b.node.timeout)
	if now-b.notified < notifyEvery {
		return false
	}
	b.notified = now
	return true
}

// receive handles the notice of a busy peer.
func (b *busyNodes) receive(from object.NodeID, m *wire.Notice) {
	until := b.node.Time() + dynamo.Time(m.Budget)*dynamo.Millisecond
	b.mu.Lock()
	defer b.mu.Unlock()
	b.markLocked(from, until)
}

func (b *busyNodes) markLocked(id object.NodeID, until dynamo.Time) {
	if b.nodes == nil {
		b.nodes = make(map[object.NodeID]dynamo.Time)
	}
	if b.nodes[id] = max(b.nodes[id], until); id == b.node.id {
		b.self.Store(true)
	}
}

// isBusy reports whether this node is busy, as of the latest tick or large step.
func (b *busyNodes) isBusy() bool { return b.self.Load() }

// until implements dynamo.Options.BusyUntil.
func (b *busyNodes) until(id object.NodeID) dynamo.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.nodes[id]
}

// extendWait is called at the deadline of a call that only waits for this node's disk. If the node is busy, a large batch may be ahead
// of the call's. Then it moves the deadline and returns true.
func (b *busyNodes) extendWait(c *Call) bool {
	until := b.until(b.node.id)
	if c.FixedDeadline || until <= max(c.Deadline, b.node.Time()) || c.storeWait >= dynamo.MaxBusyWait {
		return false
	}
	c.Deadline, c.storeWait = until, c.storeWait+until-c.Deadline
	return true
}
