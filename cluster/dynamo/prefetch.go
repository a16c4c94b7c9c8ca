package dynamo

import (
	"unsafe"

	"github.com/rondokv/rondo/engine/prefetch"
)

// PrefetchFields prefetches the fields that reads and writes of clients touch. A thousand partitions take turns, so a step would wait for each
// of their cache lines in turn. It reads nothing, so it needs no mutex.
func (p *Partition) PrefetchFields() {
	prefetch.At(p, int(unsafe.Offsetof(p.en)+unsafe.Offsetof(p.en.audits)))
	prefetch.At(&p.coord, int(unsafe.Offsetof(p.source)-unsafe.Offsetof(p.coord)))
}

// prefetchLists prefetches the lists that an operation with other nodes reads and extends.
func (ot *opTable) prefetchLists() {
	prefetch.Front(ot.table.entries)
	prefetch.Front(ot.blind)
	ot.out.prefetchHeld()
	prefetch.Front(ot.place.ids)
	prefetch.Front(ot.place.replicas)
}
