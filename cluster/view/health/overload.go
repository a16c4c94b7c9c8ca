package health

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// longOperation is the size in bytes from which the transfer time of an operation is checked.
const longOperation = 256 << 10

// Links is the part of cluster.Links that a Guard uses. No method may block.
type Links interface {
	Send(to object.NodeID, m wire.Message) bool
	Crowded(to object.NodeID) bool
	TakesLong(to object.NodeID, size int, within time.Duration) bool
}

// OverloadGuard decides which work is refused, and counts it. Any goroutine may use it.
type OverloadGuard struct {
	view  *view.View
	links Links

	queueFull atomic.Uint64 // operations refused because the queues to nodes that they need were full
	expired   atomic.Uint64 // requests of peers that came after their budget was used up
}

// NewOverloadGuard returns a guard of the queues of links.
func NewOverloadGuard(v *view.View, links Links) *OverloadGuard {
	return &OverloadGuard{view: v, links: links}
}

// Counts returns how many operations were refused because of full queues, and how many requests had expired.
func (g *OverloadGuard) Counts() (queueFull, expired uint64) {
	return g.queueFull.Load(), g.expired.Load()
}

// QueuesFull reports whether an operation must be refused because the queues to nodes that it needs are full. Otherwise its messages
// would be lost, and its client would get TIMEOUT.
func (g *OverloadGuard) QueuesFull(slot object.Slot, write bool, read, writeLevel quorum.Choice) bool {
	if !g.links.Crowded(0) {
		return false
	}
	return g.blocked(slot, write, read, writeLevel, g.links.Crowded)
}

// TooLong reports whether an operation must be refused because its bytes will not reach the nodes that it needs by its deadline.
func (g *OverloadGuard) TooLong(r *request.Request, now timing.Time) bool {
	if !r.Write || r.Bytes < longOperation {
		return false
	}
	within := time.Duration(r.Deadline - now)
	return g.blocked(r.Slot, true, r.ReadLevel, r.WriteLevel, func(to object.NodeID) bool { return !g.links.TakesLong(to, r.Bytes, within) })
}

// blocked reports, and counts, whether too many of the nodes that an operation needs cannot take its messages.
func (g *OverloadGuard) blocked(slot object.Slot, write bool, read, writeLevel quorum.Choice, cannot func(object.NodeID) bool) bool {
	list := g.view.Ring().Lookup(ring.Slot(slot))
	level, own := read.Level, false
	if write {
		level = writeLevel.Level
	}
	counted, open, full := 0, 0, 0
	primary := g.view.Primary(slot)
	if level.Local() {
		primary = g.view.LocalPrimary(slot)
	}
	for _, m := range list {
		id := object.NodeID(m)
		own = own || id == g.view.ID
		if level.Local() && !g.view.Near(id) {
			continue
		}
		counted++
		if !g.view.Reachable(id) {
			continue
		}
		if id != g.view.ID && cannot(id) {
			full++
		} else {
			open++
		}
	}
	forwards := primary != 0 && primary != g.view.ID && (write || !own)
	if full > 0 && (forwards && cannot(primary) || !forwards && open < needed(level, counted)) {
		g.queueFull.Add(1)
		return true
	}
	return false
}

// needed returns how many replicas a level needs at least.
func needed(l quorum.Level, replicas int) int {
	switch l {
	case quorum.Any, quorum.LocalOne:
		return 1
	case quorum.All:
		return replicas
	case quorum.Quorum, quorum.EachQuorum, quorum.LocalQuorum, quorum.Linear, 0:
		return quorum.Majority(replicas)
	}
	return int(l)
}

// Refuses handles a request of a peer that must not begin: its budget is used up, or it needs nodes whose queues are full. It
// returns whether it has handled the request.
//
// A request says how long its sender waits, but its time on the way is known only as far as the clocks agree. So a request counts
// as expired only if it is older than its budget plus the accepted drift. Many such requests arrive together after a process was
// stopped for long. Rows that replicas are sent to store are never dropped, since they are useful even if they are late.
func (g *OverloadGuard) Refuses(from object.NodeID, m wire.Message, present object.HLC) bool {
	h := m.Head()
	if wire.Expires(m) && g.isExpired(h, present) {
		return true
	}
	f, ok := m.(*wire.Forward)
	if !ok || !g.QueuesFull(f.Slot, f.Write, quorum.Choice{Level: quorum.Level(f.ReadLevel)}, quorum.Choice{Level: quorum.Level(f.WriteLevel)}) {
		return false
	}
	reply := g.view.Header(h.ID)
	reply.Asker, reply.Partition = h.Asker, h.Partition
	g.links.Send(from, wire.Refusal(m, reply, wire.StatusOverloaded))
	return true
}

func (g *OverloadGuard) isExpired(h *wire.Header, present object.HLC) bool {
	age := present.UnixMilli() - h.HLC.UnixMilli()
	if h.Budget == 0 || age <= int64(h.Budget)+g.view.Clock.MaxDrift() {
		return false
	}
	g.expired.Add(1)
	return true
}

// Remote reports whether an operation may have to wait for another datacenter, or for a sick or late replica.
func (g *OverloadGuard) Remote(slot object.Slot, level quorum.Level) bool {
	counted, healthy, sick := 0, 0, false
	for _, m := range g.view.Ring().Lookup(ring.Slot(slot)) {
		id := object.NodeID(m)
		switch far := !g.view.Near(id); {
		case far && level.Local():
			continue
		case far:
			return true
		case g.view.Sick(id):
			sick = true
		default:
			healthy++
		}
		counted++
	}
	return sick && healthy < needed(level, counted)
}
