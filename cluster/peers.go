package cluster

import (
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// mistrust is how long a node is not used after its clock was found too far ahead.
	mistrust = time.Second
	// holdDoubt is how long clients are sent to other nodes after that. It is longer, because a node that is not used seldom
	// sends a message that can be refused. With the shorter time the clients' map would change again and again.
	holdDoubt = 10 * time.Second
)

// Receive is Inbox.Receive for messages that no link is waiting behind.
func (n *Node) Receive(from object.NodeID, ms []wire.Message) { n.inbox.Receive(from, ms, nil) }

// instant is a reading of the clocks that several steps share.
type instant struct {
	present object.HLC
	now     dynamo.Time
}

func (n *Node) instant() instant { return instant{n.clock.Physical(), n.Time()} }

// route returns the partition whose core gets a message. It returns nil if it has handled, parked or dropped the message itself.
func (n *Node) route(from object.NodeID, m wire.Message, at instant) *partition {
	h := m.Head()
	number := int(h.Partition)
	if claimed, ok := dynamo.ClaimOf(m); ok {
		number = int(claimed)
	} else if of, ok := dynamo.RoundOf(m); ok {
		number = int(of)
	} else if n.receiveOfNode(from, m) {
		return nil
	}
	if ask, ok := m.(*wire.Ask); ok && number < len(n.partitions) && n.partitions[number].unreadable != nil {
		n.asks.Receive(from, ask) // it is answered as an unknown question, which counts as permission: this node runs no writes there
		return nil
	}
	if number >= len(n.partitions) || n.partitions[number].unreadable != nil {
		return nil // to the peer this node seems silent
	}
	if h.Epoch > uint64(n.ring.Load().Epoch()) && n.park(from, m) {
		return nil
	}
	if n.refuses(from, m, at.present) {
		return nil
	}
	return &n.partitions[number]
}

// receive steps the core with a message, and appends the batches that it stores. It updates at if it has to wait for the mutex.
func (p *partition) receive(from object.NodeID, m wire.Message, at *instant, batches []stored) []stored {
	n := p.node
	// Before a row with a stamp from this message is stored, the ceiling must be above the stamp. It is raised here, since
	// nothing may wait for the disk under the mutex. If the reading is too far ahead, the core refuses the message.
	if n.clock.ObserveAt(m.Head().HLC, at.present) == nil && !n.clock.HasRoom(at.present) {
		if err := n.clock.MakeRoom(hlc.Margin); err != nil {
			n.log.Error("clock ceiling not raised", "error", err)
			return batches
		}
	}
	if p.lock() {
		*at = n.instant()
		n.wake(at.now)
	}
	defer p.mu.Unlock()
	p.present = at.present
	defer p.returnLocked(p.borrowLocked(), nil)
	if f, ok := m.(*wire.Forward); ok {
		p.workedLocked(dynamo.ArgumentWork(len(f.Body)))
	} else {
		p.workedLocked(dynamo.WorkOf(m))
	}
	p.core.Receive(at.now, from, m)
	return p.readyLocked(at.now, batches)
}

// receiveOfNode handles messages that concern no partition. It reports whether m is one.
func (n *Node) receiveOfNode(from object.NodeID, m wire.Message) bool {
	switch m := m.(type) {
	case *wire.Ask:
		n.asks.Receive(from, m)
	case *wire.Answer:
		n.asks.Answered(m)
	case *wire.Notice:
		switch m.What {
		case dynamo.NoticeDelay:
			return false
		case dynamo.NoticeBusy:
			n.busyNodes.receive(from, m)
		default:
			n.pubsub.Receive(from, m)
		}
	case *wire.Ring:
		if n.keeper != nil {
			n.keeper.Receive(from, m)
		}
	default:
		return false
	}
	return true
}

// sendLocked sends a message of the core. If a question for the permission to write cannot be sent, the core is told not to wait
// for the answer.
func (p *partition) sendLocked(e dynamo.Envelope) {
	sent := p.node.links.Send(e.To, e.Message)
	if m, ok := e.Message.(*wire.Forward); ok && !sent {
		p.core.Unsent(m)
	}
	// A link that works may be connecting again. The core then repeats the question.
	if _, claims := dynamo.ClaimOf(e.Message); claims && !p.node.links.Linked(e.To) {
		p.core.Unasked(e.To)
	}
}

// PeerDown reports that a node is not reachable any more, so operations stop waiting for it.
func (n *Node) PeerDown(id object.NodeID) {
	n.eachLocked(func(p *partition) {
		if p.core.Busy() {
			n.commitWaiters.hand(p.stepLocked(n.Time(), nil, func(now dynamo.Time) { p.core.Unreachable(now, id) }))
		}
	})
	n.eachLocked(func(p *partition) { p.core.NodeDown(id) }) // its replicas may be behind from now on
	n.pubsub.Down(id)
}

// PeerUp reports that a node is reachable again, so its hints may be delivered.
func (n *Node) PeerUp(id object.NodeID) {
	n.pubsub.Up(id)
	n.catalog.replicator.Wake()
	n.eachLocked(func(p *partition) {
		if len(p.core.Hinted()) > 0 {
			p.setTimerLocked()
		}
	})
}

// doubts holds, for each node whose clock was found too far ahead, when that last happened.
type doubts struct {
	nodes atomic.Pointer[map[object.NodeID]dynamo.Time]
}

func (d *doubts) add(id object.NodeID, now dynamo.Time) {
	for {
		old := d.nodes.Load()
		next := map[object.NodeID]dynamo.Time{}
		if old != nil {
			next = maps.Clone(*old)
		}
		next[id] = now
		if d.nodes.CompareAndSwap(old, &next) {
			return
		}
	}
}

// within reports whether a node's clock was refused within the last span. It reads the time only if that clock was ever refused.
func (d *doubts) within(id object.NodeID, span time.Duration, now func() dynamo.Time) bool {
	nodes := d.nodes.Load()
	if nodes == nil {
		return false
	}
	at, ok := (*nodes)[id]
	return ok && now() < at+dynamo.Time(span)
}

// Doubted reports whether a node's clock was refused within the last holdDoubt.
func (n *Node) Doubted(id object.NodeID) bool { return n.doubts.within(id, holdDoubt, n.Time) }

// hears reports whether a member is thought to be reachable, with a clock that is not doubted.
func (n *Node) hears(id object.NodeID) bool {
	return id == n.id || n.alive(id) && !n.doubts.within(id, mistrust, n.Time)
}

// event handles an event of a core.
func (n *Node) event(p *partition, e *dynamo.Event) {
	switch e.Kind {
	case dynamo.EventDrift:
		var drift *hlc.DriftError
		if !errors.As(e.Err, &drift) {
			break // this node's ceiling has no room for the reading now; the peer will send it again
		}
		n.doubts.add(e.Peer, n.Time())
		if n.drifts.note(e.Peer, drift.Ahead, n.Time()) {
			n.log.Warn("a peer's clock is refused", "peer", e.Peer, "error", e.Err)
		}
	case dynamo.EventCorrupt:
		n.log.Error("a row cannot be merged or read", "key", string(e.Ref.Name), "db", e.Ref.DB, "peer", e.Peer, "error", e.Err)
	case dynamo.EventDoubt:
		n.spans.resolve(e.Entry)
	case dynamo.EventConflict:
		n.conflicts.Discarded(e.Ref, e.Loss)
	}
}

// Stats are the figures of all partitions of a node.
type Stats struct {
	dynamo.Stats               // their sum
	OldestEntry  time.Duration // the age of the oldest transaction in any register; 0 if there is none
	Spans        uint64        // transactions over several slots that this node has coordinated; a batch counts once
	SpanRetries  uint64        // how often they began again
}

// Stats returns the figures of all partitions.
func (n *Node) Stats() (s Stats) {
	now := n.NowMillis()
	s.Spans, s.SpanRetries = n.spans.stats.runs.Load(), n.spans.stats.retries.Load()
	n.eachLocked(func(p *partition) {
		s.Add(p.core.Stats())
		if at := p.core.OldestEntry(); at != 0 {
			s.OldestEntry = max(s.OldestEntry, time.Duration(now-at.Millis())*time.Millisecond)
		}
	})
	return s
}
