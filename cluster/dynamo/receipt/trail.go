package receipt

import (
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// A Trail records what a node has got from each peer, so that the recovery of an overwrite can learn more than a receipt says.
// docs/design/replication.md#overwrites has the protocol. A Trail answers two questions about a write of a failed primary:
//
//   - The node has the receipt. Has it also acknowledged the write?
//   - The node lacks the receipt. Can the write have reached it in other rows?
//
// For the second question, each plain write names the sender's previous write with a receipt in the partition:
//
//	sent       w1 (receipt)    w2 (receipt)    w3              w4 (receipt)
//	Previous   start           w1              w2              w2
//
// A replica that gets w3 without w2 sees the gap. Without a gap it has all of the sender's receipts up to the stamp of w3, so the sender's
// rows up to that stamp are vouched for, whichever message brings them. All other rows are unvouched.
//
// Invariant: if rows from a peer may depend on a write of that peer whose receipt has not arrived, the peer's unvouched stamp is at least
// the stamp of that write.
//
// A Trail is in memory only. A restarted node has lost its receipts too, and says so.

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

// NewTrail returns the trail of a node whose clock reads now, which is above all stamps of its earlier lives.
func NewTrail(now object.HLC) *Trail { return &Trail{start: now} }

// Link sets Previous in a plain write that this node has just stamped. REQUIRES: the writes of a partition come in the order of their stamps.
func (t *Trail) Link(m *wire.Write) {
	s, p := t.lock(m.Partition)
	defer s.mu.Unlock()
	m.Previous = max(p.sent, t.start)
	if m.ProvesReceipts() {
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
	if !m.ProvesReceipts() {
		return
	}
	p.receipt = m.Last
	p.open.add(openWrite{m.ID, m.Asker, m.Previous, m.Last}, &s.spares)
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
		return w.id == reply.ID && w.asker == reply.Asker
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

const (
	// maxPeers is how many peers a partition holds. A further peer replaces the peer that has been silent for longest.
	maxPeers = 16
	// maxOpen limits a peer's unanswered writes in a partition. A further write replaces the oldest, whose ack is then not noted.
	maxOpen = 1024
	// A shard keeps up to maxSpares empty lists, each with memory for at most spareOpen unanswered writes.
	maxSpares, spareOpen = 8, 32
)

// partition fills two cache lines. They suffice for the usual case: one peer sends the writes, and at most one write is unanswered.
type partition struct {
	sent   object.HLC // of this node's latest write with a receipt
	front  peer       // the sender of the latest linked write, or else the first peer; zero: the partition has no peers
	others []peer
}

// peer is what one node has sent in one partition.
type peer struct {
	node      object.NodeID
	receipt   object.HLC // of its latest write with a receipt, as far as its messages say
	vouched   object.HLC
	unvouched object.HLC
	// This node has acknowledged every write with a receipt from ackedFrom to ackedTo.
	ackedFrom, ackedTo object.HLC
	open               openWrites
}

func (p *peer) lastHeard() object.HLC { return max(p.vouched, p.unvouched) }

// peers yields the entries of a partition, in no particular order.
func (p *partition) peers() iter.Seq[*peer] {
	return func(yield func(*peer) bool) {
		more := p.front == (peer{}) || yield(&p.front)
		for i := 0; more && i < len(p.others); i++ {
			more = yield(&p.others[i])
		}
	}
}

// shard guards some partitions.
type shard struct {
	mu        sync.Mutex
	forgotten object.HLC // the latest unvouched stamp of a replaced peer
	spares    spareLists
}

// peerLocked returns a node's entry in a partition, and adds the entry if it is missing.
func (s *shard) peerLocked(in *partition, id object.NodeID) *peer {
	if in.front.node == id {
		return &in.front
	}
	oldest := &in.front
	for p := range in.peers() {
		if p.node == id {
			return p
		}
		if p.lastHeard() < oldest.lastHeard() {
			oldest = p
		}
	}
	if in.front != (peer{}) && 1+len(in.others) < maxPeers {
		in.others = append(in.others, peer{node: id})
		return &in.others[len(in.others)-1]
	}
	s.forgotten = max(s.forgotten, oldest.unvouched)
	*oldest = peer{node: id}
	return oldest
}

// frontLocked is peerLocked, and moves the entry to the front.
func (s *shard) frontLocked(in *partition, id object.NodeID) *peer {
	if in.front.node != id {
		p := s.peerLocked(in, id)
		in.front, *p = *p, in.front
	}
	return &in.front
}

// openWrite is a write with a receipt that this node has not answered yet.
type openWrite struct {
	id             uint64
	asker          object.Incarnation
	previous, last object.HLC // previous is never 0
}

// openWrites is a list that holds a single write in place.
type openWrites struct {
	one  [1]openWrite
	many *[]openWrite // if set, it holds all writes
}

// all returns the writes, the oldest first.
func (o *openWrites) all() []openWrite {
	switch {
	case o.many != nil:
		return *o.many
	case o.one[0].previous != 0:
		return o.one[:]
	}
	return nil
}

func (o *openWrites) add(w openWrite, spares *spareLists) {
	switch n := len(o.all()); {
	case n == 0:
		o.one[0] = w
		return
	case o.many == nil:
		o.many = spares.take()
		*o.many = append((*o.many)[:0], o.one[0])
	case n == maxOpen:
		o.remove(0, 1, spares)
	}
	*o.many = append(*o.many, w)
}

// remove removes all()[from:to]. REQUIRES: from < to.
func (o *openWrites) remove(from, to int, spares *spareLists) {
	if to-from < len(o.all()) {
		*o.many = slices.Delete(*o.many, from, to)
		return
	}
	if o.many != nil {
		spares.put(o.many)
	}
	*o = openWrites{}
}

// spareLists lets busy partitions reuse lists, so that an idle partition keeps none.
type spareLists []*[]openWrite

func (s *spareLists) take() *[]openWrite {
	last := len(*s) - 1
	if last < 0 {
		return new([]openWrite)
	}
	list := (*s)[last]
	*s = slices.Delete(*s, last, last+1)
	return list
}

func (s *spareLists) put(list *[]openWrite) {
	if len(*s) < maxSpares && cap(*list) <= spareOpen {
		*s = append(*s, list)
	}
}

// A link's reader decodes rows only up to these limits. Larger rows count with the clock of their message.
const (
	maxRows     = 16
	maxRowBytes = 4 << 10
)

// latestIn returns a stamp that is at least every stamp in a message's rows, or 0 if the message has no rows. exact says that the rows
// depend on no later write. A kind that is not listed here counts with its clock, which is safe.
func latestIn(m wire.Message) (_ object.HLC, exact bool) {
	var rows []wire.Row
	switch m := m.(type) {
	case *wire.Read, *wire.MultiRead, *wire.Forward, *wire.Prepare, *wire.Accepted, *wire.Remind, *wire.Recall, *wire.Recalled,
		*wire.Ask, *wire.Answer, *wire.Notice, *wire.Ring:
		return 0, false
	case *wire.ForwardReply, *wire.MultiReadReply: // at QUORUM they show only rows that a majority has got in other messages
		return 0, false
	case *wire.Accept:
		if len(m.Entries) == 0 {
			return 0, false
		}
		return m.HLC, false
	case *wire.ReadReply:
		rows = m.Rows
	case *wire.WriteReply:
		rows = m.Rows
	case *wire.Write:
		if m.Reason == wire.ReasonClient {
			return m.Last, false
		}
		rows = m.Rows
	default:
		return m.Head().HLC, false
	}
	if stamp, ok := latestOf(rows); ok {
		return stamp, true
	}
	return m.Head().HLC, false
}

// latestOf returns the latest stamp of some keys and elements. It returns false if the rows are too large or damaged.
func latestOf(rows []wire.Row) (latest object.HLC, ok bool) {
	if len(rows) > maxRows {
		return 0, false
	}
	for i := range rows {
		var stamp object.Stamp
		var err error
		switch r := &rows[i]; {
		case r.Database || len(r.Bytes) == 0: // a flush depends on no write
		case len(r.Bytes) > maxRowBytes:
			return 0, false
		case len(r.Sub) > 0:
			var e object.ElementRow
			err = e.DecodeRow(r.Bytes)
			stamp = e.Stamp
		default:
			var k object.KeyState
			err = k.Row.DecodeRow(r.Bytes)
			stamp = k.Latest()
		}
		if err != nil {
			return 0, false
		}
		latest = max(latest, stamp.HLC)
	}
	return latest, true
}
