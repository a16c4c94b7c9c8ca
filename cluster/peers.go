package cluster

import (
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/operation"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Receive is Inbox.Receive for messages that no link is waiting behind.
func (n *Node) Receive(from object.NodeID, ms []wire.Message) { n.inbox.Receive(from, ms, nil) }

// instant is a reading of the clocks that several steps share.
type instant struct {
	present object.HLC
	now     timing.Time
}

func readClocks(v *view.View) instant { return instant{v.Clock.Physical(), v.Time()} }

// receive steps the core with a message, and appends the batches that it stores. It updates at if it has to wait for the mutex.
func (p *partition) receive(from object.NodeID, m wire.Message, at *instant, batches []stored) []stored {
	n := p.node
	if err := p.lockWithRoom(m, at); err != nil {
		n.log.Error("clock ceiling not raised", "error", err)
		refuseUnable(n.view, n.links, from, m)
		return batches
	}
	defer p.mu.Unlock()
	p.present = at.present
	p.enterLocked()
	batches, taken := p.offerLocked(batches, func(f *dynamo.FastPath) bool { return f.Receive(p.core, at.now, from, m) })
	if taken {
		p.leaveLocked()
		return p.freeLocked(at.now, batches)
	}
	p.core.PrefetchFields()
	p.core.PrefetchLists()
	defer p.returnLocked(p.borrowLocked(), nil)
	if f, ok := m.(*wire.Forward); ok {
		p.workedLocked(timing.ArgumentWork(len(f.Body)))
	} else {
		p.workedLocked(timing.WorkOf(m))
	}
	p.core.Receive(at.now, from, m)
	return p.readyLocked(at.now, batches)
}

// lockWithRoom takes the mutex, with the ceiling above the present and above the stamps of a message. It raises the ceiling without the
// mutex, since that waits for the disk. The core refuses the message if its reading is too far ahead, or if every try has lost the room.
func (p *partition) lockWithRoom(m wire.Message, at *instant) error {
	n := p.node
	for try := 1; ; try++ {
		if lacksRoom(n.clock, m, at.present) {
			if err := n.clock.MakeRoom(hlc.Margin); err != nil {
				return err
			}
		}
		if !p.lock() {
			return nil
		}
		*at = readClocks(n.view)
		n.ticker.Standstill.Check(at.now)
		if !lacksRoom(n.clock, m, at.present) || try == operation.CeilingTries { // the wait may have used up the room
			return nil
		}
		p.mu.Unlock()
	}
}

// lacksRoom observes the reading of a message, and reports whether the ceiling must be raised for the message.
func lacksRoom(clock *hlc.Clock, m wire.Message, present object.HLC) bool {
	return clock.ObserveAt(m.Head().HLC, present) == nil && !clock.HasRoom(present) && needsCeiling(m)
}

// needsCeiling is false for the messages about the permission to write, which carry no rows. A node without a working disk must still hand
// over its partitions.
func needsCeiling(m wire.Message) bool {
	_, ofPermission := dynamo.PermissionOf(m)
	return !ofPermission
}

// refuseUnable answers a request about keys that this node cannot handle, so that its sender turns to other owners at once.
func refuseUnable(v *view.View, links Links, from object.NodeID, m wire.Message) {
	switch h := m.Head(); m.(type) {
	case *wire.Read, *wire.Write, *wire.Forward:
		reply := v.Header(h.ID)
		reply.Asker, reply.Partition = h.Asker, h.Partition
		links.Send(from, wire.Refusal(m, reply, wire.StatusUnable))
	}
}

// sendLocked sends a message of the core. If a question for the permission to write cannot be sent, the core is told not to wait
// for the answer.
func (p *partition) sendLocked(e local.Envelope) {
	sent := p.node.links.Send(e.To, e.Message)
	if m, ok := e.Message.(*wire.Forward); ok && !sent {
		p.core.Unsent(m)
	}
	// A link that works may be connecting again. The core then repeats the question.
	if _, asks := dynamo.PermissionOf(e.Message); asks && !p.node.links.Linked(e.To) {
		p.core.Unasked(e.To)
	}
}

// PeerDown reports that a node is not reachable any more, so operations stop waiting for it.
func (n *Node) PeerDown(id object.NodeID) {
	n.asks.PeerDown(id) // before the partitions, of which one may be in a long step
	n.pubsub.Down(id)
	n.courier.GiveUp(id)
	n.lateness.Down(id)
	n.partitions.everyLocked(func(p *partition) {
		if p.core.WaitsForPeers() {
			n.commitWaiters.hand(p.stepLocked(n.Time(), nil, func(now timing.Time) { p.core.Unreachable(now, id) }))
		}
	})
	n.partitions.eachLocked(func(p *partition) { p.core.NodeDown(id) }) // its replicas may be behind from now on
}

// PeerUp reports that a node is reachable again, so its hints may be delivered.
func (n *Node) PeerUp(id object.NodeID) {
	n.pubsub.Up(id)
	n.resumeDeliveries()
}

// resumeDeliveries wakes the work that rests while a peer is unreachable.
func (n *Node) resumeDeliveries() {
	n.catalog.Wake()
	n.partitions.eachLocked(func(p *partition) {
		if len(p.core.Hinted()) > 0 {
			p.setTimerLocked()
		}
	})
}

// Doubted reports whether a node's clock was refused within the last 10 seconds.
func (n *Node) Doubted(id object.NodeID) bool { return n.view.Doubted(id) }

// event handles an event of a core.
func (n *Node) event(p *partition, e *dynamo.Event) {
	switch e.Kind {
	case local.EventDrift:
		var drift *hlc.DriftError
		if !errors.As(e.Err, &drift) || !n.clock.HasTime() {
			break // the cause is this node's ceiling or its start; the peer will send the reading again
		}
		n.view.RefuseClock(e.Peer)
		if n.drifts.note(e.Peer, drift.Ahead, n.Time()) {
			n.log.Warn("a peer's clock is refused", "peer", fmt.Sprintf("%016x", uint64(e.Peer)), "error", e.Err)
		}
	case local.EventCorrupt:
		n.log.Error("a row cannot be merged or read", "key", string(e.Ref.Name), "db", e.Ref.DB, "peer", e.Peer, "error", e.Err)
	case local.EventLostRow:
		n.log.Error("the audit has restored a key that this node had lost", "key", string(e.Ref.Name), "db", e.Ref.DB, "peer", e.Peer,
			"next", "check this node's disk and memory")
	case local.EventHome:
		n.coordinator.StartBatch(p.number, e.Batch)
	case local.EventDoubt:
		n.coordinator.Resolve(e.Entry)
	case local.EventConflict:
		n.conflicts.Discarded(e.Ref, e.Loss)
	}
}

// Stats are the figures of all partitions of a node.
type Stats struct {
	local.Stats               // their sum
	OldestEntry time.Duration // the age of the oldest unfinished transaction in any register; 0 if there is none
	Spans       uint64        // transactions over several slots that this node has coordinated; a batch counts once
	SpanRetries uint64        // how often they began again
}

// Stats returns the figures of all partitions. While a partition stays locked for half a second or more, it returns earlier figures.
func (n *Node) Stats() Stats {
	s, _ := n.stats.Get(n.gatherStats)
	return s
}

// PartitionOperations returns for each partition how many operations were begun here and not forwarded. Do not change the result.
// While a partition stays locked for half a second or more, it returns earlier figures, or nil.
func (n *Node) PartitionOperations() []uint64 {
	counts, _ := n.opCounts.Get(func() []uint64 {
		counts := make([]uint64, len(n.partitions))
		n.partitions.eachLocked(func(p *partition) {
			s := p.core.Stats()
			counts[p.number] = s.Operations - min(s.Operations, s.Passed)
		})
		return counts
	})
	return counts
}

func (n *Node) gatherStats() (s Stats) {
	now := n.NowMillis()
	s.Spans, s.SpanRetries = n.coordinator.Counts()
	n.partitions.eachLocked(func(p *partition) {
		s.Add(p.core.Stats())
		if at := p.core.OldestEntry(); at != 0 {
			s.OldestEntry = max(s.OldestEntry, time.Duration(now-at.UnixMilli())*time.Millisecond)
		}
	})
	return s
}
