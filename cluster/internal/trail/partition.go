package trail

import (
	"iter"
	"slices"
	"sync"

	"github.com/rondokv/rondo/engine/object"
)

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
	attempt        uint8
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
