package cluster

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/prefetch"
)

// UpcomingKeys is how many keys are prefetched at once.
const UpcomingKeys = 16

// maxUpcomingName bounds the memory of an Upcoming: keys with longer names are not prefetched.
const maxUpcomingName = 128

// Upcoming is the keys of the next operations of a pipeline.
type Upcoming struct {
	n     int
	refs  [UpcomingKeys]object.KeyRef
	slots [UpcomingKeys]object.Slot
	rows  [UpcomingKeys][]byte // their engine keys
}

// Add adds a key, if there is room.
func (u *Upcoming) Add(ref object.KeyRef, slot object.Slot) {
	if u.n < UpcomingKeys && slot < object.SlotCount && len(ref.Name) <= maxUpcomingName {
		u.refs[u.n], u.slots[u.n] = ref, slot
		u.n++
	}
}

// Prefetch brings the partitions and the rows of upcoming keys into the processor's caches, and empties u. Their operations would each
// wait for memory five times, one after the other.
func (n *Node) Prefetch(u *Upcoming) {
	if u.n > 1 {
		for i, slot := range u.slots[:u.n] {
			prefetch.At(n.partitionOf(slot), prefetch.Line)
			u.rows[i] = object.AppendRowKey(u.rows[i][:0], n.secret, slot, u.refs[i], nil)
		}
		n.store.Prefetch(u.rows[:u.n])
		alone := n.alone.Load()
		for _, slot := range u.slots[:u.n] {
			n.partitionOf(slot).prefetchCore(alone)
		}
	}
	clear(u.refs[:u.n])
	u.n = 0
}

// prefetchCalls prefetches what Finish needs of the next calls. All other connections have run while the first one waited for the log.
func prefetchCalls(next []*Call) {
	if len(next) > 3 {
		prefetch.Of(next[3])
	}
	if len(next) > 1 && len(next[1].stored) > 0 {
		prefetch.At(next[1].part, 1)
		prefetch.At(&next[1].stored[0], 1)
	}
}

// prefetchRows prefetches the partitions of some messages, and the first row of each.
func (n *Node) prefetchRows(ms []wire.Message) {
	u, ok := n.upcoming.Get().(*Upcoming)
	if !ok {
		u = new(Upcoming)
	}
	for _, m := range ms {
		prefetch.At(n.partitionFor(m), 2*prefetch.Line)
		switch m := m.(type) {
		case *wire.Write:
			if len(m.Rows) > 0 {
				u.Add(m.Rows[0].Ref, m.Slot)
			}
		case *wire.Read:
			if len(m.Keys) > 0 {
				u.Add(m.Keys[0].Ref, m.Slot)
			}
		}
	}
	n.Prefetch(u)
	n.upcoming.Put(u)
	for _, m := range ms {
		n.partitionFor(m).prefetchCore(false)
	}
}

// partitionFor returns the partition that a message names, or any if there is no such.
func (n *Node) partitionFor(m wire.Message) *partition {
	return &n.partitions[min(int(m.Head().Partition), len(n.partitions)-1)]
}

// prefetchSettling prefetches the cores that are told of the next batches, if they wait for them.
func prefetchSettling(next []stored) {
	if len(next) > 3 {
		prefetch.At(next[3].part, 2*prefetch.Line)
	}
	if len(next) > 1 && next[1].part.holds.Load() {
		next[1].part.prefetchCore(false)
	}
	if len(next) > 0 && next[0].part.holds.Load() {
		next[0].part.prefetchLists()
	}
}

func (p *partition) prefetchCore(alone bool) {
	switch {
	case p.core == nil:
	case alone:
		prefetch.At(p.core, 2*prefetch.Line)
	default:
		p.core.PrefetchFields()
	}
}

// prefetchLists does nothing while somebody else has the partition.
func (p *partition) prefetchLists() {
	if p.core != nil && p.mu.TryLock() {
		p.core.PrefetchLists()
		p.mu.Unlock()
	}
}
