package trail

import (
	"cmp"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// maxPeers is how many peers a list of a Trail holds. A further peer replaces the peer that has been silent for longest.
	maxPeers = 16
	// maxOpen limits a peer's unanswered writes in a partition. A further write replaces the oldest, whose ack is then not noted.
	maxOpen = 1024
	// idleOpen is for how many unanswered writes an idle peer keeps its memory.
	idleOpen = 8
)

// Trail is the record of one node. Any goroutine may call its methods.
type Trail struct {
	start object.HLC

	shards  [shards]shard // by partition
	returns shard         // its first partition lists the peers that have come up; unvouched is the clock at that time
}

// shards is so many that the writes of different partitions rarely share a mutex.
const shards = 64

type shard struct {
	mu         sync.Mutex
	partitions []partition
	forgotten  object.HLC // the latest unvouched stamp of a replaced peer
}

// lock returns the locked shard of a partition.
func (t *Trail) lock(partition uint16) *shard {
	s := &t.shards[partition%shards]
	s.mu.Lock()
	return s
}

type partition struct {
	sent  object.HLC // of this node's latest write with a receipt
	peers []peer
}

// peer is what one node has sent in one partition.
type peer struct {
	node      object.NodeID
	receipt   object.HLC // of its latest write with a receipt, as far as its messages say
	vouched   object.HLC
	unvouched object.HLC
	// This node has acknowledged every write with a receipt from ackedFrom to ackedTo.
	ackedFrom, ackedTo object.HLC
	open               []openWrite
}

// openWrite is a write with a receipt that this node has not answered yet.
type openWrite struct {
	id             uint64
	asker          object.Incarnation
	attempt        uint8
	previous, last object.HLC
}

// New returns the trail of a node whose clock reads now, which is above all stamps of its earlier lives.
func New(now object.HLC) *Trail { return &Trail{start: now} }

// Link sets Previous in a plain write that this node has just stamped. REQUIRES: the writes of a partition come in the order of their stamps.
func (t *Trail) Link(m *wire.Write) {
	s := t.lock(m.Partition)
	defer s.mu.Unlock()
	p := s.partitionLocked(m.Partition)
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
	s := t.lock(m.Head().Partition)
	defer s.mu.Unlock()
	p := s.peerLocked(m.Head().Partition, from)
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
	s := t.lock(partition)
	defer s.mu.Unlock()
	p := s.peerLocked(partition, step.Peer)
	p.unvouched = max(p.unvouched, m.HLC)
}

// follow notes a linked write. A late or repeated write counts as a gap, which is safe.
func (t *Trail) follow(from object.NodeID, m *wire.Write) {
	s := t.lock(m.Partition)
	defer s.mu.Unlock()
	p := s.peerLocked(m.Partition, from)
	if m.Previous != p.receipt {
		p.unvouched = max(p.unvouched, m.Previous)
	}
	p.receipt, p.vouched = m.Previous, max(p.vouched, m.Last)
	if m.Receipt == nil {
		return
	}
	if len(p.open) == maxOpen {
		p.open = slices.Delete(p.open, 0, 1)
	}
	p.receipt, p.open = m.Last, append(p.open, openWrite{m.ID, m.Asker, m.Attempt, m.Previous, m.Last})
}

// Sent notes a message that this node sends. Only its answers to writes matter.
func (t *Trail) Sent(to object.NodeID, m wire.Message) {
	reply, ok := m.(*wire.WriteReply)
	if !ok {
		return
	}
	s := t.lock(reply.Partition)
	defer s.mu.Unlock()
	p := s.peerLocked(reply.Partition, to)
	at := slices.IndexFunc(p.open, func(w openWrite) bool {
		return w.id == reply.ID && w.asker == reply.Asker && w.attempt == reply.Attempt
	})
	switch {
	case at < 0:
		return
	case reply.Status != wire.StatusOK:
		p.open = slices.Delete(p.open, at, at+1)
		return
	case p.open[at].previous != p.ackedTo:
		p.ackedFrom = p.open[at].last
	}
	p.ackedTo = p.open[at].last
	// Acks leave in order, so earlier writes will get none.
	if p.open = slices.Delete(p.open, 0, at+1); len(p.open) == 0 && cap(p.open) > idleOpen {
		p.open = nil
	}
}

// PeerUp notes that a peer has become reachable, perhaps after a restart. now is this node's clock.
func (t *Trail) PeerUp(id object.NodeID, now object.HLC) {
	s := &t.returns
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peerLocked(0, id).unvouched = now
}

func (s *shard) partitionLocked(number uint16) *partition {
	if missing := int(number/shards) + 1 - len(s.partitions); missing > 0 {
		s.partitions = append(s.partitions, make([]partition, missing)...)
	}
	return &s.partitions[number/shards]
}

// peerLocked returns a node's entry in a partition, and adds the entry if it is missing.
func (s *shard) peerLocked(partition uint16, id object.NodeID) *peer {
	list := &s.partitionLocked(partition).peers
	for i := range *list {
		if (*list)[i].node == id {
			return &(*list)[i]
		}
	}
	if len(*list) == maxPeers {
		oldest := slices.MinFunc(*list, func(a, b peer) int { return cmp.Compare(max(a.vouched, a.unvouched), max(b.vouched, b.unvouched)) })
		s.forgotten = max(s.forgotten, oldest.unvouched)
		*list = slices.DeleteFunc(*list, func(p peer) bool { return p.node == oldest.node })
	}
	*list = append(*list, peer{node: id})
	return &(*list)[len(*list)-1]
}
