package pubsub

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// followFor is how long a node follows all slots after it has last used a shard channel of a slot that it does not hold.
const followFor = 5 * time.Minute

// scope has a bit for each slot whose shard channels a node follows.
type scope string

const (
	allSlots   scope = ""
	scopeBytes       = object.SlotCount / 8
)

func scopeOf(holds func(object.Slot) bool) scope {
	bits, count := make([]byte, scopeBytes), 0
	for slot := range object.Slot(object.SlotCount) {
		if holds(slot) {
			bits[slot/8] |= 1 << (slot % 8)
			count++
		}
	}
	if count == object.SlotCount {
		return allSlots
	}
	return scope(bits)
}

func (s scope) has(slot object.Slot) bool { return s == allSlots || s[slot/8]&(1<<(slot%8)) != 0 }

// visible returns the part of an interest that a node with this scope is sent. slot matters only for a shard channel.
func (s scope) visible(i Interest, slot object.Slot) Interest {
	if i.Topic == Shard && !s.has(slot) {
		i.Clients = i.Whole
	}
	return i
}

// following chooses this node's scope. The exchange's lock guards it.
type following struct {
	held  scope  // the slots of which this node is a replica
	epoch uint64 // of held

	strayed atomic.Bool // a channel outside held was used since the last choice
	until   time.Time   // all slots are followed until then

	announced scope
	previous  scope // announced before
	told      *Told // of announced
}

func (f *following) choose(epoch uint64, holds func(object.Slot) bool, now time.Time) scope {
	if epoch != f.epoch {
		f.held, f.epoch = scopeOf(holds), epoch
	}
	strayed := f.strayed.Swap(false)
	if strayed {
		f.until = now.Add(followFor)
	}
	if now.Before(f.until) {
		return allSlots
	}
	return f.held
}

// Follow makes the other nodes report all their subscribers of a shard channel. This node's counts are complete after the result's Wait.
func (x *Exchange) Follow(channel []byte) *Told {
	f, slot := &x.following, x.slotOf(Shard, channel)
	x.mu.RLock()
	held, followed, told := f.held.has(slot), f.previous.has(slot), f.told
	x.mu.RUnlock()
	switch {
	case !held:
		return x.FollowAll()
	case !followed: // the slot has moved to this node
		return told
	}
	return nil
}

// FollowAll is Follow for all shard channels.
func (x *Exchange) FollowAll() *Told {
	f := &x.following
	x.mu.RLock()
	f.strayed.Store(true)
	announced, told := f.announced, f.told
	x.mu.RUnlock()
	if announced == allSlots {
		return told
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.announceScopeLocked()
	return f.told
}

// slotOf returns the slot of a shard channel, and 0 for other names.
func (x *Exchange) slotOf(t Topic, name []byte) object.Slot {
	if u := x.user.Load(); t == Shard && u != nil && u.Slot != nil {
		return u.Slot(name)
	}
	return 0
}

// announceScopeLocked sends this node's scope to all members if it has changed.
func (x *Exchange) announceScopeLocked() {
	f := &x.following
	next := f.choose(x.o.Epoch(), x.o.Holds, time.Now())
	if next == f.announced {
		return
	}
	changes := []Interest{{Topic: scopeBits, Name: string(f.announced)}}
	if next != allSlots {
		changes = append(changes, Interest{Topic: scopeBits, Name: string(next), Clients: 1})
	}
	f.previous, f.announced = f.announced, next
	f.told = x.changeLocked(changes)
	for _, p := range x.peers {
		p.scoped = max(p.scoped, p.interest)
	}
}

// adoptScopeLocked applies the scope in a peer's list, and sends the peer the interests that look different under it.
func (x *Exchange) adoptScopeLocked(p *peer) {
	old := p.scope
	p.scope = allSlots
	for name := range p.names[scopeBits] {
		if len(name) == scopeBytes && len(p.names[scopeBits]) == 1 {
			p.scope = scope(name)
		}
	}
	if p.scope == old {
		return
	}
	var changes []Interest
	for name, i := range x.own[Shard] {
		slot := x.slotOf(Shard, []byte(name))
		if now := p.scope.visible(i, slot); now != old.visible(i, slot) {
			changes = append(changes, now)
		}
	}
	if len(changes) > 0 {
		x.tellLocked(p, changes)
	}
}

// unsureLocked returns the nodes that may have unreported subscribers for a message.
func (x *Exchange) unsureLocked(m *Message) (peers []*peer) {
	if m.Topic != Shard {
		return x.unlisted
	}
	followed := x.following.announced.has(x.slotOf(Shard, m.Name))
	for _, p := range x.peers {
		if !followed || p.asks || p.heard < p.scoped {
			peers = append(peers, p)
		}
	}
	return peers
}

// ShardWanted reports whether another node may have subscribers of a shard channel.
func (x *Exchange) ShardWanted(channel []byte) bool {
	x.meetMembers()
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.names[Shard][string(channel)]) > 0 || len(x.unsureLocked(&Message{Topic: Shard, Name: channel})) > 0
}
