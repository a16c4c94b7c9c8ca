package dynamo

import (
	"unsafe"

	"github.com/rondokv/rondo/engine/prefetch"
)

// A thousand partitions take turns, so a step would wait for memory again and again: for the partition, for its lists, for an operation.
// The functions here ask for it ahead of time, one level each. They change nothing.

// PrefetchFields prefetches the fields that the steps of a replicated partition touch. It reads nothing, so it needs no mutex.
func (p *Partition) PrefetchFields() {
	prefetch.At(p, int(unsafe.Offsetof(p.tombstones)+unsafe.Sizeof(p.tombstones[0])))
	prefetch.At(&p.coord, int(unsafe.Offsetof(p.source)-unsafe.Offsetof(p.coord)))
}

// PrefetchLists prefetches what these fields point to.
func (p *Partition) PrefetchLists() {
	prefetch.Front(p.coord.ops.table.entries)
	prefetch.Front(p.out.held.items)
	prefetch.Front(p.agenda.works)
	prefetch.Front(p.coord.ops.blind)
	prefetch.Front(p.place.ids)
	prefetch.Front(p.place.replicas)
	if p.claim.contest != nil {
		prefetch.Of(p.claim.contest)
	}
}
