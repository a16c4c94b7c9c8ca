package view

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Options are the fixed fields of a View.
type Options struct {
	ID      object.NodeID
	Inc     object.Incarnation
	Clock   *hlc.Clock
	Timeout timing.Time // of an operation
	// Detect returns the state of a member, without regard to its clock. Most callers want View.Peer.
	Detect func(object.NodeID) local.Peer
}

// View is one node's view of its cluster.
type View struct {
	Options

	started time.Time // the origin of Time
	ring    atomic.Pointer[ring.Ring]
	alone   atomic.Bool
	joined  chan struct{} // signalled when the ring gets several members
	// refused has the time at which each member's clock was last refused. The map is replaced, never changed.
	refused atomic.Pointer[map[object.NodeID]timing.Time]
}

const (
	// AvoidFor is how long a member counts as unreachable after its clock was refused.
	AvoidFor = time.Second
	// DoubtFor is how long clients are sent to other nodes after that. It is longer, because an avoided member seldom sends a message
	// that can be refused. With the shorter time, the clients' slot map would flap.
	DoubtFor = 10 * time.Second
)

// New returns a view whose Time starts now. Call Switch to give it a ring.
func New(o Options) *View {
	return &View{Options: o, started: time.Now(), joined: make(chan struct{}, 1)}
}

// Time reads the monotonic clock in which deadlines are kept.
func (v *View) Time() timing.Time { return timing.Time(time.Since(v.started)) }

// Ring returns the ring in force.
func (v *View) Ring() *ring.Ring { return v.ring.Load() }

// Alone reports whether the node is standalone. During a switch it is true only if both rings have one member.
func (v *View) Alone() bool { return v.alone.Load() }

// BeginSwitch must be called before the first partition works by r, since that partition may then wait for other nodes.
func (v *View) BeginSwitch(r *ring.Ring) {
	if len(r.Members()) > 1 {
		v.alone.Store(false)
	}
}

// Switch puts r in force.
func (v *View) Switch(r *ring.Ring) {
	v.ring.Store(r)
	v.alone.Store(len(r.Members()) == 1)
	if !v.Alone() {
		select {
		case v.joined <- struct{}{}:
		default:
		}
	}
}

// AwaitPeers waits while the node is standalone, and returns false if ctx ends first. Only one goroutine may call it.
func (v *View) AwaitPeers(ctx context.Context) bool {
	for v.Alone() {
		select {
		case <-ctx.Done():
			return false
		case <-v.joined:
		}
	}
	return true
}

// Others returns the other members of the ring.
func (v *View) Others() []object.NodeID {
	if v.Alone() {
		return nil
	}
	members := v.Ring().Members()
	ids := make([]object.NodeID, 0, len(members))
	for _, m := range members {
		if id := object.NodeID(m.ID); id != v.ID {
			ids = append(ids, id)
		}
	}
	return ids
}

// PartitionOf returns the number of a slot's partition. It is the same in all rings of a cluster.
func (v *View) PartitionOf(slot object.Slot) int { return int(v.Ring().PartitionOf(ring.Slot(slot))) }

// FirstSlot returns the slot at which a partition begins.
func (v *View) FirstSlot(partition int) object.Slot {
	return object.Slot(partition * v.Ring().SlotsPerPartition())
}

// Owners returns the replicas of a slot: the old and the new ones while it moves. The slice is shared.
func (v *View) Owners(slot object.Slot) []ring.NodeID {
	r := v.Ring()
	return r.Owners(r.PartitionOf(ring.Slot(slot)))
}

// Owns reports whether a node is among the Owners of a slot.
func (v *View) Owns(id object.NodeID, slot object.Slot) bool {
	return slices.Contains(v.Owners(slot), ring.NodeID(id))
}

// Peers returns the other members that share a partition with this node.
func (v *View) Peers() (ids []object.NodeID) {
	for _, id := range v.Ring().Peers(ring.NodeID(v.ID)) {
		ids = append(ids, object.NodeID(id))
	}
	return ids
}

// Primary returns the primary of a slot in this node's view; 0 when no replica is alive.
func (v *View) Primary(slot object.Slot) object.NodeID { return v.primaryAt(quorum.Quorum, slot) }

// LocalPrimary returns the replica that runs a slot's writes at the local levels. It is Primary if no replica in this datacenter is alive.
func (v *View) LocalPrimary(slot object.Slot) object.NodeID {
	if id := v.primaryAt(quorum.LocalQuorum, slot); id != 0 {
		return id
	}
	return v.Primary(slot)
}

// primaryAt returns the first live replica that a level does not avoid, or else the first live replica; 0 if there is none. A local level
// counts only the replicas in this datacenter.
func (v *View) primaryAt(level quorum.Level, slot object.Slot) (avoided object.NodeID) {
	for _, replica := range v.Ring().Lookup(ring.Slot(slot)) {
		id := object.NodeID(replica)
		if level.Local() && !v.Near(id) {
			continue
		}
		switch p := v.Peer(id); {
		case !p.Alive:
		case !p.Avoided(level):
			return id
		case avoided == 0:
			avoided = id
		}
	}
	return avoided
}

// Near reports whether a member is in this node's datacenter.
func (v *View) Near(id object.NodeID) bool {
	r := v.Ring()
	return r.DC(ring.NodeID(id)) == r.DC(ring.NodeID(v.ID))
}

// IsPrimary reports whether this node is the primary of a slot.
func (v *View) IsPrimary(slot object.Slot) bool { return v.Primary(slot) == v.ID }

// Header returns the header of a message that concerns no partition.
func (v *View) Header(id uint64) wire.Header {
	return wire.Header{Epoch: uint64(v.Ring().Epoch()), HLC: v.Clock.Read(), ID: id, Asker: v.Inc}
}

// Peer returns the state of a member, or of this node. A member whose clock was refused within AvoidFor counts as down.
// Peer takes no lock.
func (v *View) Peer(id object.NodeID) local.Peer {
	p := v.Detect(id)
	switch {
	case id == v.ID:
		p.Alive = true
	case (p.Alive || p.HeldDown) && v.refusedWithin(id, AvoidFor):
		p.Alive, p.HeldDown = false, false
	}
	return p
}

// Reachable reports whether a member is this node, or a Peer that is alive.
func (v *View) Reachable(id object.NodeID) bool { return id == v.ID || v.Peer(id).Alive }

// ReachableOthers returns the Reachable nodes of a list, except this node.
func (v *View) ReachableOthers(ids []object.NodeID) []object.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id object.NodeID) bool { return id == v.ID || !v.Reachable(id) })
}

// Awaited reports whether a reply of a member is worth waiting for.
func (v *View) Awaited(id object.NodeID) bool {
	p := v.Peer(id)
	return p.Alive && !p.Overdue
}

// Sick reports whether a node is avoided as a primary and by reads.
func (v *View) Sick(id object.NodeID) bool { return v.Detect(id).Sick() }

// AnnouncesSickness is local.Peer.AnnouncesSickness.
func (v *View) AnnouncesSickness(id object.NodeID) bool { return v.Detect(id).AnnouncesSickness() }

// Doubted reports whether a member's clock was refused within DoubtFor.
func (v *View) Doubted(id object.NodeID) bool { return v.refusedWithin(id, DoubtFor) }

// RefuseClock records that a member's clock is too far ahead.
func (v *View) RefuseClock(id object.NodeID) {
	for {
		old := v.refused.Load()
		next := map[object.NodeID]timing.Time{}
		if old != nil {
			next = maps.Clone(*old)
		}
		next[id] = v.Time()
		if v.refused.CompareAndSwap(old, &next) {
			return
		}
	}
}

// ForgetRefusals makes the members reachable whose clocks were refused.
func (v *View) ForgetRefusals() { v.refused.Store(nil) }

// refusedWithin reports whether a node's clock was refused within the last span. It reads the time only if that clock was ever refused.
func (v *View) refusedWithin(id object.NodeID, span time.Duration) bool {
	nodes := v.refused.Load()
	if nodes == nil {
		return false
	}
	at, ok := (*nodes)[id]
	return ok && v.Time() < at+timing.Time(span)
}
