package trail

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/prefetch"
)

const (
	// shards is so many that the writes of different partitions rarely share a mutex.
	shards = 64
	// pageLen is how many partitions are allocated together. From 32 KiB on, Go aligns an object with the cache lines.
	pageLen = 256
)

// Trail is the record of one node. Any goroutine may call its methods.
type Trail struct {
	start object.HLC

	pages  [math.MaxUint16/pageLen + 1]atomic.Pointer[[pageLen]partition] // nil until a partition of the page is used
	shards [shards]shard                                                  // by partition

	returns  shard     // guards returned
	returned partition // the peers that have come up; unvouched is the clock at that time
}

// lock returns a partition and its locked shard.
func (t *Trail) lock(number uint16) (*shard, *partition) {
	page := &t.pages[number/pageLen]
	if page.Load() == nil {
		page.CompareAndSwap(nil, new([pageLen]partition))
	}
	s := &t.shards[number%shards]
	s.mu.Lock()
	return s, &page.Load()[number%pageLen]
}

// Prefetch brings the record of a partition into the processor's caches. It takes no lock.
func (t *Trail) Prefetch(partition uint16) {
	if page := t.pages[partition/pageLen].Load(); page != nil {
		prefetch.Of(&page[partition%pageLen])
		prefetch.Of(&t.shards[partition%shards].mu)
	}
}

// New returns the trail of a node whose clock reads now, which is above all stamps of its earlier lives.
func New(now object.HLC) *Trail { return &Trail{start: now} }

// Link sets Previous in a plain write that this node has just stamped. REQUIRES: the writes of a partition come in the order of their stamps.
func (t *Trail) Link(m *wire.Write) {
	s, p := t.lock(m.Partition)
	defer s.mu.Unlock()
	m.Previous = max(p.sent, t.start)
	if m.Receipt != nil {
		p.sent = m.Last
	}
}

// Hear notes a peer's message. REQUIRES: the message's receipts are kept, and its rows are not merged yet.
func (t *Trail) Hear(from object.NodeID, m wire.Message) {
	if w, ok := m.(*wire.Write); ok && w.Previous != 0 {
		t.follow(from, w)
		return
	}
	stamp, exact := latestIn(m)
	if stamp == 0 {
		return
	}
	s, in := t.lock(m.Head().Partition)
	defer s.mu.Unlock()
	p := s.peerLocked(in, from)
	if !exact || stamp > p.vouched {
		p.unvouched = max(p.unvouched, stamp)
	}
}

// HearStep is Hear for step i of a MultiStep. An entry for a follower counts as an Accept of its primary.
func (t *Trail) HearStep(partition uint16, m *wire.MultiStep, i int) {
	step := &m.Steps[i]
	if step.Entry == nil || step.Kind == wire.SlotPropose {
		return
	}
	s, in := t.lock(partition)
	defer s.mu.Unlock()
	p := s.peerLocked(in, step.Peer)
	p.unvouched = max(p.unvouched, m.HLC)
}

// follow notes a linked write. A late or repeated write counts as a gap, which is safe.
func (t *Trail) follow(from object.NodeID, m *wire.Write) {
	s, in := t.lock(m.Partition)
	defer s.mu.Unlock()
	p := s.frontLocked(in, from)
	if m.Previous != p.receipt {
		p.unvouched = max(p.unvouched, m.Previous)
	}
	p.receipt, p.vouched = m.Previous, max(p.vouched, m.Last)
	if m.Receipt == nil {
		return
	}
	p.receipt = m.Last
	p.open.add(openWrite{m.ID, m.Asker, m.Attempt, m.Previous, m.Last}, &s.spares)
}

// Sent notes a message that this node sends. Only its answers to writes matter.
func (t *Trail) Sent(to object.NodeID, m wire.Message) {
	reply, ok := m.(*wire.WriteReply)
	if !ok {
		return
	}
	s, in := t.lock(reply.Partition)
	defer s.mu.Unlock()
	p := s.peerLocked(in, to)
	open := p.open.all()
	at := slices.IndexFunc(open, func(w openWrite) bool {
		return w.id == reply.ID && w.asker == reply.Asker && w.attempt == reply.Attempt
	})
	switch {
	case at < 0:
		return
	case reply.Status != wire.StatusOK:
		p.open.remove(at, at+1, &s.spares)
		return
	case open[at].previous != p.ackedTo:
		p.ackedFrom = open[at].last
	}
	p.ackedTo = open[at].last
	// Acks leave in order, so earlier writes will get none.
	p.open.remove(0, at+1, &s.spares)
}

// PeerUp notes that a peer has become reachable, perhaps after a restart. now is this node's clock.
func (t *Trail) PeerUp(id object.NodeID, now object.HLC) {
	s := &t.returns
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peerLocked(&t.returned, id).unvouched = now
}
