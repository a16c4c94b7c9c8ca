package info

import (
	"cmp"
	"runtime/metrics"
	"strconv"
	"sync/atomic"

	"github.com/prometheus/procfs"
)

// memoryFigures are figures of this process's memory, in bytes.
type memoryFigures struct {
	used     int64 // memory in use, including that outside of the Go runtime
	heap     int64 // Go objects, including dead ones that were not collected yet
	heapFree int64 // free memory that the Go runtime keeps for reuse
	resident int64 // as the system counts it; equals used if the system does not report it
	peak     int64 // the highest value of used
	startup  int64 // the value of used when the server began to accept connections
}

// readMemory reads the figures and updates the peak. It takes some microseconds.
func (r *Reporter) readMemory() memoryFigures {
	m := r.readAllocated()
	m.resident = cmp.Or(residentBytes(), m.used)
	return m
}

// readAllocated is readMemory without the resident memory, which takes several system calls.
func (r *Reporter) readAllocated() memoryFigures {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
	}
	metrics.Read(samples)
	at := func(i int) int64 {
		if samples[i].Value.Kind() != metrics.KindUint64 {
			return 0
		}
		return int64(samples[i].Value.Uint64())
	}
	m := memoryFigures{used: at(0) - at(1) - at(2), heap: at(3), heapFree: at(2)}
	if r.src.Store.OffHeapBytes != nil {
		n := r.src.Store.OffHeapBytes()
		m.used, m.heap = m.used+n, m.heap+n
	}
	m.peak = raise(&r.peak, m.used)
	r.startup.CompareAndSwap(0, m.used)
	m.startup = r.startup.Load()
	return m
}

// storeBytes are the sizes that the store reports, in bytes; -1: not reported.
type storeBytes struct {
	cached int64 // rows and blocks in memory
	log    int64
}

func (r *Reporter) storeBytes() storeBytes {
	b := storeBytes{-1, -1}
	for _, f := range r.src.Store.Figures.all() {
		n, err := strconv.ParseInt(f.Value, 10, 64)
		if err != nil {
			continue
		}
		switch f.Name {
		case "store_row_cache_bytes", "store_block_cache_bytes":
			b.cached = max(b.cached, 0) + n
		case "store_wal_bytes":
			b.log = n
		}
	}
	return b
}

// raise sets v to n if it is less, and returns its value.
func raise(v *atomic.Int64, n int64) int64 {
	for {
		old := v.Load()
		if n <= old {
			return old
		}
		if v.CompareAndSwap(old, n) {
			return n
		}
	}
}

// residentBytes returns the process's resident memory by /proc; 0: there is no /proc.
func residentBytes() int64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	memory, err := self.Statm()
	if err != nil {
		return 0
	}
	return int64(memory.ResidentBytes())
}

// cpuTimes are processor times in seconds, of this process and of its children that have ended.
type cpuTimes struct{ sys, user, childSys, childUser float64 }

// systemMemory returns the machine's memory in bytes by /proc; 0: there is no /proc.
func systemMemory() int64 {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	memory, err := fs.Meminfo()
	if err != nil || memory.MemTotalBytes == nil {
		return 0
	}
	return int64(*memory.MemTotalBytes)
}
