package dynamo

import (
	"unsafe"

	"github.com/rondokv/rondo/engine/prefetch"
)

// A thousand partitions take turns, so a step would wait for memory again and again: for the partition, for its lists, for an operation.
// The functions here ask for it ahead of time, one level each. They change nothing.

// PrefetchFields prefetches the fields that the steps of a replicated partition touch. It reads nothing, so it needs no mutex.
func (p *Partition) PrefetchFields() {
	prefetch.At(p, 2*prefetch.Line)
	prefetch.At(&p.healing, int(unsafe.Offsetof(p.stats)-unsafe.Offsetof(p.healing)))
}

// PrefetchLists prefetches what these fields point to.
func (p *Partition) PrefetchLists() {
	prefetch.Front(p.ops.entries)
	prefetch.Front(p.held.items)
	prefetch.Front(p.works)
	prefetch.Front(p.blind)
	prefetch.Front(p.ids)
	prefetch.Front(p.replicas)
	if p.healing != nil {
		prefetch.Of(p.healing)
	}
	if p.claim.contest != nil {
		prefetch.Of(p.claim.contest)
	}
}
