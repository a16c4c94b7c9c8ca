package cluster

import (
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/readahead"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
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
	needs [UpcomingKeys]Need
	rows  [UpcomingKeys][]byte // their engine keys
}

// Need is how much of a key row an operation reads.
type Need uint8

// The needs.
const (
	NeedRow  Need = iota
	NeedHead      // see object.ReadSet.Heads
	NeedNone      // as NeedHead, unless the node defers overwrites: see object.ReadSet.Overwrites
)

// NeedOf returns the need of an operation.
func NeedOf(headSuffices, overwrites bool) Need {
	switch {
	case overwrites:
		return NeedNone
	case headSuffices:
		return NeedHead
	}
	return NeedRow
}

// Add adds a key, if there is room.
func (u *Upcoming) Add(ref object.KeyRef, slot object.Slot, need Need) {
	if u.n < UpcomingKeys && slot < object.SlotCount && len(ref.Name) <= maxUpcomingName {
		u.refs[u.n], u.slots[u.n], u.needs[u.n] = ref, slot, need
		u.n++
	}
}

// Prefetch brings the partitions and the rows of upcoming keys into the processor's caches, and empties u. An operation would
// wait for memory five times, one after the other.
func (n *Node) Prefetch(u *Upcoming) { n.prefetcher.keys(u) }

// prefetcher prefetches for the pipelines of clients and for the messages of peers.
type prefetcher struct {
	partitions partitionTable
	store      Store
	counts     *keyspace.Counts
	secret     object.Secret
	warmer     *readahead.Warmer
	upcoming   sync.Pool // of *Upcoming
}

func (f *prefetcher) keys(u *Upcoming) {
	slots := u.slots[:u.n]
	f.rows(u)
	for _, slot := range slots {
		f.partitions.of(slot).core.PrefetchFor(nil)
	}
}

// rows is keys without the cores of the partitions.
func (f *prefetcher) rows(u *Upcoming) {
	n := 0
	for i, slot := range u.slots[:u.n] {
		prefetch.Of(f.partitions.of(slot))
		if u.needs[i] == NeedNone && f.warmer.Defers(u.refs[i].Name) {
			continue
		}
		headSuffices := u.needs[i] != NeedRow
		if headSuffices { // most such operations are writes
			f.counts.Prefetch(slot, u.refs[i].DB)
		}
		u.rows[n] = object.AppendRowKey(append(u.rows[n][:0], f.warmer.Prefix(headSuffices)...), f.secret, slot, u.refs[i], nil)
		n++
	}
	if n > 0 {
		f.store.Prefetch(u.rows[:n])
	}
	clear(u.refs[:u.n])
	u.n = 0
}

func (f *prefetcher) idleUpcoming() *Upcoming {
	if u, ok := f.upcoming.Get().(*Upcoming); ok {
		return u
	}
	return new(Upcoming)
}

// messages prefetches the partitions of some messages, and the first row of each.
func (f *prefetcher) messages(ms []wire.Message) {
	u := f.idleUpcoming()
	for _, m := range ms {
		prefetch.Of(f.partitions.namedBy(m))
		switch m := m.(type) {
		case *wire.Write:
			if len(m.Rows) > 0 {
				u.Add(m.Rows[0].Ref, m.Slot, NeedOf(true, m.OnlyOverwrites()))
			}
		case *wire.Read:
			if len(m.Keys) > 0 {
				u.Add(m.Keys[0].Ref, m.Slot, NeedHead)
			}
		}
	}
	f.rows(u)
	f.upcoming.Put(u)
	for _, m := range ms {
		p := f.partitions.namedBy(m)
		p.core.PrefetchFor(m)
		switch m.(type) {
		case *wire.Write, *wire.Forward:
			prefetch.At(p.inventory, prefetch.Line) // the partition is about to store a batch
		}
	}
}

// prefetchAcks is for a partition whose batch has become durable.
func (p *partition) prefetchAcks() {
	p.core.PrefetchFor((*wire.WriteReply)(nil))
}

// prefetchRegisters prefetches the memory that the steps of a transaction touch in some partitions. That memory is a tree of pointers, which
// a step would follow one cache miss after the other. So each level of all trees is prefetched before the next level is read.
func prefetchRegisters(parts []*partition) {
	for _, p := range parts {
		prefetch.Of(p)
	}
	for _, p := range parts {
		p.core.PrefetchFields()
		prefetch.At(p.inventory, prefetch.Line)
	}
	for level := range dynamo.RegisterLevels {
		for _, p := range parts {
			if p.mu.TryLock() {
				p.core.PrefetchRegister(level)
				p.mu.Unlock()
			}
		}
	}
}
