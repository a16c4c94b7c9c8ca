package cluster

import (
	"bytes"
	"sort"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// partitionTable has all partitions of a node, by number. Its length is a power of two.
type partitionTable []partition

// of returns the partition of a slot.
func (t partitionTable) of(s object.Slot) *partition {
	return &t[uint(s)*uint(len(t))/object.SlotCount]
}

// slots returns how many slots each partition has.
func (t partitionTable) slots() int { return object.SlotCount / len(t) }

// firstSlot returns the slot that partition i begins at.
func (t partitionTable) firstSlot(i int) object.Slot { return object.Slot(i * t.slots()) }

// dueAt returns when partition i needs a tick; 0 for never.
func (t partitionTable) dueAt(i int) timing.Time { return timing.Time(t[i].timer.Load()) }

// span returns the span of keys of partition i.
func (t partitionTable) span(i int) object.Span {
	return object.Span{Lo: object.AppendSlotKey(nil, uint16(t.firstSlot(i))), Hi: object.AppendSlotKey(nil, uint16(t.firstSlot(i+1)))}
}

// in returns the first and the last partition that have keys in a span of the data space.
func (t partitionTable) in(span object.Span) (first, last int) {
	at := func(key []byte) int {
		return sort.Search(len(t)-1, func(i int) bool { return bytes.Compare(key, t.span(i).Hi) < 0 })
	}
	first, last = at(span.Lo), at(span.Hi)
	if last > first && bytes.Equal(t.span(last).Lo, span.Hi) {
		last--
	}
	return first, last
}

// namedBy returns the partition that a message names, or any if there is no such.
func (t partitionTable) namedBy(m wire.Message) *partition {
	return &t[min(int(m.Head().Partition), len(t)-1)]
}

// closed counts the partitions that have not opened yet.
func (t partitionTable) closed() (count int) {
	for i := range t {
		count += one(!t[i].open.Load())
	}
	return count
}

// eachLocked is everyLocked for the open partitions.
func (t partitionTable) eachLocked(fn func(*partition)) {
	t.everyLocked(func(p *partition) {
		if p.open.Load() {
			fn(p)
		}
	})
}

// everyLocked calls fn with every partition, with its mutex held. Partitions whose mutex is taken come last, since one may be in
// a long step.
func (t partitionTable) everyLocked(fn func(*partition)) {
	var taken []*partition
	for i := range t {
		switch p := &t[i]; {
		case p.mu.TryLock():
			fn(p)
			p.mu.Unlock()
		default:
			taken = append(taken, p)
		}
	}
	for _, p := range taken {
		p.mu.Lock()
		fn(p)
		p.mu.Unlock()
	}
}

// active returns how many partitions have an operation under way.
func (t partitionTable) active() (active int) {
	for i := range t {
		p := &t[i]
		p.mu.Lock()
		if p.core.Busy() {
			active++
		}
		p.mu.Unlock()
	}
	return active
}
