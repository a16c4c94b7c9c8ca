package dynamo

import (
	"unsafe"

	"github.com/rondokv/rondo/engine/prefetch"
)

// PrefetchFields prefetches the fields that reads and writes of clients touch. A thousand partitions take turns, so a step would wait for each
// of their cache lines in turn. It reads nothing, so it needs no mutex.
func (p *Partition) PrefetchFields() {
	prefetch.At(p, int(unsafe.Sizeof(p.env)))
	prefetch.At(&p.coord, int(unsafe.Offsetof(p.source)-unsafe.Offsetof(p.coord)))
}

// prefetchLists prefetches the lists that an operation with other nodes reads and extends.
func (ot *operations) prefetchLists() {
	prefetch.Front(ot.table.entries)
	prefetch.Front(ot.blind)
	prefetch.Front(ot.out.held.items)
	prefetch.Front(ot.place.ids)
	prefetch.Front(ot.place.replicas)
}
