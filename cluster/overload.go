package cluster

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// longOperation is the size in bytes from which the transfer time of an operation is checked.
const longOperation = 256 << 10

// overload counts operations and requests that were refused or dropped before anything was done.
type overload struct {
	crowded atomic.Uint64 // operations refused because the queues to nodes that they need were full
	expired atomic.Uint64 // requests of peers that came after their budget was used up
}

// Overload is the number of operations and requests that a node has refused or dropped before anything was done.
type Overload struct {
	Crowded uint64 // operations refused because the queues to nodes that they need were full
	Expired uint64 // requests of peers that came after their budget was used up
}

// Overload returns the numbers since the start.
func (n *Node) Overload() Overload {
	return Overload{Crowded: n.overload.crowded.Load(), Expired: n.overload.expired.Load()}
}

// crowded reports whether an operation must be refused because the queues to nodes that it needs are full. Otherwise its messages
// would be lost, and its client would get TIMEOUT.
func (n *Node) crowded(slot object.Slot, write bool, read, writeLevel Level) bool {
	if !n.links.Crowded(0) {
		return false
	}
	return n.shut(slot, write, read, writeLevel, n.links.Crowded)
}

// tooLong reports whether an operation must be refused because its bytes will not reach the nodes that it needs by its deadline.
func (n *Node) tooLong(c *Call, now dynamo.Time) bool {
	if !c.Write || c.Bytes < longOperation {
		return false
	}
	within := time.Duration(c.Deadline - now)
	return n.shut(c.Slot, true, c.ReadLevel, c.WriteLevel, func(to object.NodeID) bool { return !n.links.TakesLong(to, c.Bytes, within) })
}

// shut reports, and counts, whether too many of the nodes that an operation needs cannot take its messages.
func (n *Node) shut(slot object.Slot, write bool, read, writeLevel Level, cannot func(object.NodeID) bool) bool {
	list := n.ring.Load().Lookup(ring.Slot(slot))
	level, own := read.Level, false
	if write {
		level = writeLevel.Level
	}
	room, full := 0, 0
	primary := object.NodeID(0)
	for _, m := range list {
		id := object.NodeID(m)
		own = own || id == n.id
		if !n.hears(id) {
			continue
		}
		if primary == 0 {
			primary = id
		}
		if id != n.id && cannot(id) {
			full++
		} else {
			room++
		}
	}
	forwards := primary != 0 && primary != n.id && (write || !own)
	if full > 0 && (forwards && cannot(primary) || !forwards && room < needed(level, len(list))) {
		n.overload.crowded.Add(1)
		return true
	}
	return false
}

// needed returns how many replicas a level needs at least.
func needed(l LevelName, replicas int) int {
	switch l {
	case LevelAny, LevelLocalOne:
		return 1
	case LevelAll:
		return replicas
	case LevelQuorum, LevelEachQuorum, LevelLocalQuorum, LevelLinear, 0:
		return quorum.Majority(replicas)
	}
	return int(l)
}

// refuses handles a request of a peer that must not begin: its budget is used up, or it needs nodes whose queues are full. It
// returns whether it has handled the request.
//
// A request says how long its sender waits, but its time on the way is known only as far as the clocks agree. So a request counts
// as expired only if it is older than its budget plus the accepted drift. Many such requests arrive together after a process was
// stopped for long. Rows that replicas are sent to store are never dropped, since they are useful even if they are late.
func (n *Node) refuses(from object.NodeID, m wire.Message, present object.HLC) bool {
	h := m.Head()
	if wire.Expires(m) && n.isExpired(h, present) {
		return true
	}
	f, ok := m.(*wire.Forward)
	if !ok || !n.crowded(f.Slot, f.Write, Level{Level: LevelName(f.ReadLevel)}, Level{Level: LevelName(f.WriteLevel)}) {
		return false
	}
	reply := n.header(h.ID)
	reply.Asker, reply.Partition = h.Asker, h.Partition
	n.links.Send(from, wire.Refusal(m, reply, wire.StatusOverloaded))
	return true
}

func (n *Node) isExpired(h *wire.Header, present object.HLC) bool {
	age := present.Millis() - h.HLC.Millis()
	if h.Budget == 0 || age <= int64(h.Budget)+n.clock.MaxDrift() {
		return false
	}
	n.overload.expired.Add(1)
	return true
}
