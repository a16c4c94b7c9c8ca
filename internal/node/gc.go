package node

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// spareHeap is how much garbage may accumulate before a collection, within the limit of relaxedGC. Rows, blocks and memtables
	// are outside of the heap, so the live heap is tens of megabytes. With the default of 100 % garbage, collecting it took a
	// tenth of a GET. When the live heap is large, as with long commands, the default applies.
	spareHeap  = 64 << 20
	relaxedGC  = 400
	ordinaryGC = 100
)

// gcPace sets the garbage collector's percentage by the live heap that each collection found.
type gcPace struct {
	percent int
	live    []metrics.Sample
}

// cycle is an object that each collection frees. Its cleanup then makes the next one. It is too large to share a block with other
// objects.
type cycle [4]uint64

// afterCollections calls f now and after each garbage collection.
func afterCollections(f func()) {
	f()
	runtime.AddCleanup(new(cycle), afterCollections, f)
}

// paceGC makes collections less frequent while the live heap is small.
func paceGC() {
	g := &gcPace{live: []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}}
	afterCollections(g.adjust)
}

// adjust adapts the percentage to the last collection.
func (g *gcPace) adjust() {
	metrics.Read(g.live)
	if want := gcPercent(g.live[0].Value.Uint64(), g.live[1].Value.Uint64()); want != g.percent {
		g.percent = want
		debug.SetGCPercent(want)
	}
}

// gcPercent returns the percentage for a live heap, in steps of 25, since each change halts the process for some microseconds.
// A collection takes its time over the part with pointers. While that is small, half as much garbage may accumulate.
func gcPercent(live, pointers uint64) int {
	percent := min(max(4*pointers, spareHeap/2), spareHeap) * 100 / max(live, 1)
	return int(min(max(percent/25*25, ordinaryGC), relaxedGC))
}
