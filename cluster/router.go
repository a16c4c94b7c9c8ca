package cluster

import (
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/busy"
	"github.com/rondokv/rondo/cluster/internal/multislot"
	"github.com/rondokv/rondo/cluster/internal/overload"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// router finds the receiver of a peer's message.
type router struct {
	view     *view.View
	overload *overload.Guard
	parked   parked

	// The receivers:
	partitions partitionTable
	replica    *slotReplica
	multiReads *multislot.Reader
	courier    *multislot.Courier
	asks       *ask.Exchange
	busy       *busy.Tracker
	pubsub     *pubsub.Exchange
	keeper     Keeper // nil: the ring never changes
}

// route returns the partition whose core gets a message. It returns nil if it has handled, parked or dropped the message itself.
func (r *router) route(from object.NodeID, m wire.Message, at instant) *partition {
	h := m.Head()
	number, ok := partitionOf(m)
	if !ok {
		r.receiveOfNode(from, m)
		return nil
	}
	if number >= len(r.partitions) {
		return nil // to the peer this node seems silent
	}
	if h.Epoch > uint64(r.view.Ring().Epoch()) && r.park(from, m) {
		return nil
	}
	if r.overload.Refuses(from, m, at.present) {
		return nil
	}
	return &r.partitions[number]
}

// LaneOf implements peer.Options.LaneOf.
func LaneOf(m wire.Message) (key int, ok bool) {
	switch m.(type) {
	case *wire.MultiRead, *wire.MultiReadReply: // they store nothing, and other goroutines handle them in any case
		return int(uint16(m.Head().ID)), true
	}
	return partitionOf(m)
}

// partitionOf returns false for a message that concerns the whole node, or several partitions.
func partitionOf(m wire.Message) (partition int, ok bool) {
	switch of := m.(type) {
	case *wire.Ask, *wire.Answer:
		p, ok := dynamo.ClaimOf(m)
		if !ok {
			p, ok = dynamo.RoundOf(m)
		}
		return int(p), ok
	case *wire.Notice:
		return int(of.Partition), of.What == dynamo.NoticeDelay
	case *wire.MultiRead, *wire.MultiReadReply, *wire.MultiStep, *wire.MultiStepReply, *wire.Ring:
		return 0, false
	}
	return int(m.Head().Partition), true
}

// receiveOfNode handles a message that has no partition.
func (r *router) receiveOfNode(from object.NodeID, m wire.Message) {
	switch m := m.(type) {
	case *wire.Ask:
		r.asks.Receive(from, m)
	case *wire.Answer:
		r.asks.Answered(m)
	case *wire.Notice:
		switch m.What {
		case dynamo.NoticeBusy:
			r.busy.Receive(from, m)
		default:
			r.pubsub.Receive(from, m)
		}
	case *wire.MultiRead:
		if expired := r.overload.Refuses(from, m, r.view.Clock.Physical()); !expired {
			r.replica.serveRead(from, m)
		}
	case *wire.MultiReadReply:
		r.multiReads.Receive(from, m)
	case *wire.MultiStep:
		if expired := r.overload.Refuses(from, m, r.view.Clock.Physical()); !expired {
			r.replica.serveSteps(from, m)
		}
	case *wire.MultiStepReply:
		r.courier.Receive(m)
	case *wire.Ring:
		if r.keeper != nil {
			r.keeper.Receive(from, m)
		}
	}
}

// parked holds requests of an epoch that this node has not adopted yet. If the node refused them, the asking node would count it
// as failed, although it will adopt the epoch in a moment.
//
// Each request goes on to its partition: when the epoch is adopted, when its time is up, or at once if there is no space. The partition
// refuses an epoch that it does not have, so the asking node need not wait for its timeout.
type parked struct {
	mu      sync.Mutex
	waiting []parkedMessage
	bytes   int
}

type parkedMessage struct {
	from    object.NodeID
	message wire.Message
	until   dynamo.Time
	bytes   int
}

const (
	maxParked      = 4096
	maxParkedBytes = 16 << 20
	// parkFor bounds how long a request is parked.
	parkFor = 1000 * dynamo.Millisecond
)

// park keeps a request of a later epoch than the node's. It reports whether the message is parked. Replies are not, since they
// are valid in any epoch.
func (r *router) park(from object.NodeID, m wire.Message) bool {
	h := m.Head()
	if r.keeper == nil {
		return false
	}
	r.keeper.Newer(from, ring.Epoch(h.Epoch))
	if !wire.IsRequest(m) {
		return false
	}
	size, err := wire.Size(m)
	if err != nil {
		return false // the core refuses it
	}
	now := r.view.Time()
	keep := parkFor
	if b := dynamo.Time(h.Budget) * dynamo.Millisecond; b > 0 && b < keep {
		keep = b
	}
	q := &r.parked
	q.mu.Lock()
	defer q.mu.Unlock()
	if h.Epoch <= uint64(r.view.Ring().Epoch()) {
		return false // it was adopted meanwhile, and unpark may have run already
	}
	if len(q.waiting) == maxParked || q.bytes+size > maxParkedBytes {
		return false
	}
	q.waiting = append(q.waiting, parkedMessage{from, m, now + keep, size})
	q.bytes += size
	return true
}

// take removes the requests whose wait is over, and returns them in the order of their arrival.
func (q *parked) take(now dynamo.Time, adopted ring.Epoch) (due []parkedMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(p parkedMessage) bool {
		if p.until > now && ring.Epoch(p.message.Head().Epoch) > adopted {
			return false
		}
		due, q.bytes = append(due, p), q.bytes-p.bytes
		return true
	})
	return due
}

// unpark gives requests to their partitions, and returns the batches that they have stored.
func (r *router) unpark(due []parkedMessage) (batches []stored) {
	var at instant
	for i, m := range due {
		if i%receiveAtOnce == 0 {
			at = readClocks(r.view)
		}
		if number, _ := partitionOf(m.message); !r.overload.Refuses(m.from, m.message, at.present) {
			batches = r.partitions[number].receive(m.from, m.message, &at, batches)
		}
	}
	return batches
}
