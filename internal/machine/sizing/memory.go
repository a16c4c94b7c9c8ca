package sizing

import "cmp"

const (
	leastMemtable = 4 * mb
	usualMemtable = 32 * mb
	// mostMemtable limits the logs that a start reads after a crash. Their rows must fit in memory, also on a smaller machine.
	mostMemtable = 128 * mb

	memtableOfStore   = 9   // each takes at most this part of the store's memory, and all writes together about half
	memtableOfDisk    = 100 // the logs and the write buffer need the space of ten
	memtableOfReserve = 8   // compactions leave this part of the reserve to the next log

	leastStore   = 32 * mb
	programBytes = 48 * mb // the code, stacks of C, and what its allocator holds
	walkBytes    = 20 * mb

	walkOfLimit = 128 * mb // of a memory limit for each walk
	leastWalks  = 2        // so that the walk over one huge key does not stop all other walks

	cacheOfMachine = 8 // each of the two caches takes this part by default

	// growthShare: nothing grows with the cores beyond this part of the memory, or of the file limit.
	growthShare = 64
)

// Memory is the sizes of the buffers and caches, in bytes.
type Memory struct {
	MemoryLimit int64 // 0: none
	// StoreBytes is the part of a MemoryLimit for the recent writes, the tier and the two caches. The caller shrinks the caches to fit.
	StoreBytes             int64
	CacheRows, CacheBlocks int64
	MemtableBytes          int64 // of one memtable. The write buffer and the logs follow it

	// These are parts of the Go runtime's memory:
	ElementBytes     int64 // the cache of long collections
	WindowBytes      int64 // for their scans. Less memory makes each window smaller, and each walk too
	ReceiptBytes     int64
	LargeStringBytes int64
	UsesBytes        int64 // the table of uses at most
	NameBytes        int64 // the names that eviction samples
	Walks            int   // how many walks gather the elements of a long collection at once
}

func memoryOf(m Machine, s Settings) Memory {
	return Memory{
		MemoryLimit: s.MemoryLimit, StoreBytes: storeBytes(s.MemoryLimit), CacheRows: s.CacheRows, CacheBlocks: s.CacheBlocks,
		MemtableBytes: memtableBytes(m, s), LargeStringBytes: largeStringBytes(m, s),
		ElementBytes: elementBytes(m, s), WindowBytes: elementBytes(m, s), UsesBytes: grow(m, s, 256*mb), NameBytes: grow(m, s, 12*mb),
		ReceiptBytes: grow(m, s, 32*mb), Walks: walks(m, s),
	}
}

// grow scales a size of a small node by the cores, as far as the memory allows.
func grow(m Machine, s Settings, small int64) int64 {
	if s.Embedded {
		return small
	}
	return share(cmp.Or(s.MemoryLimit, m.MemoryBytes)/growthShare, small, small*int64(scale(m.Cores)))
}

func memtableBytes(m Machine, s Settings) int64 {
	if s.Embedded {
		return share(s.CacheBlocks/4, leastMemtable, usualMemtable)
	}
	bytes := min(grow(m, s, usualMemtable), max(s.DiskReserve/memtableOfReserve, usualMemtable))
	if s.MemoryLimit > 0 {
		bytes = min(bytes, storeBytes(s.MemoryLimit)/memtableOfStore)
	}
	if m.DiskBytes > 0 {
		bytes = min(bytes, m.DiskBytes/memtableOfDisk)
	}
	return share(bytes, leastMemtable, mostMemtable)
}

func elementBytes(m Machine, s Settings) int64 {
	bytes := grow(m, s, 32*mb)
	if s.MemoryLimit > 0 {
		return min(bytes, s.MemoryLimit/16)
	}
	return bytes
}

func walks(m Machine, s Settings) int {
	n := grow(m, s, 4*walkBytes) / walkBytes
	if s.MemoryLimit > 0 {
		n = min(n, max(s.MemoryLimit/walkOfLimit, leastWalks))
	}
	return int(n)
}

func largeStringBytes(m Machine, s Settings) int64 {
	switch {
	case s.Embedded:
		return min(256*mb, s.CacheRows)
	case s.MemoryLimit == 0:
		return grow(m, s, 256*mb)
	}
	return min(s.MemoryLimit/16, grow(m, s, gb))
}

func storeBytes(limit int64) int64 {
	return max(Usable(limit)-LeastRuntime(limit)-programBytes, leastStore)
}

// Usable returns a memory limit without its margin. The Go runtime passes its own limit for a moment, and that limit follows the rest of the
// process with a delay.
func Usable(limit int64) int64 { return limit - limit/16 }

// LeastRuntime returns the part of a memory limit that the Go runtime always gets. With less it would do nothing but collect garbage.
func LeastRuntime(limit int64) int64 { return max(limit/4, 48*mb) }

// ForIndexes returns what keeps so many bytes of filters and indexes in memory: a cache.blocks that the operator sets, or the memory of a
// machine with the default settings. Below 1 GB, the default caches would not get their full sizes.
func ForIndexes(bytes int64) (cacheBlocks, machine int64) {
	const ofCaches = 0.75 * 0.7 // the store's share for them, and lookup.BottomShare
	cacheBlocks = int64(float64(bytes) / ofCaches)
	return cacheBlocks, max(cacheBlocks*cacheOfMachine/2, gb)
}

// Data is the tables of a store.
type Data struct {
	Tables, TableBytes int64
	IndexBytes         int64 // of the filters and indexes that are loaded
	LackingBytes       int64 // of the filters that did not fit
	MoreIndexBytes     int64 // that filters and indexes may take beyond their share of the block cache
}

// Shortage has a better value for each limit that is too low, and 0 for the other limits. The values let the data double.
type Shortage struct {
	FileLimit, CacheBlocks int64
}

// indexShare is a low estimate of the part of the tables that is filters and indexes. A node that has just started has loaded none.
const indexShare = 500

// Shortage finds the limits that slow the reads of some data.
func (s Sizes) Shortage(d Data) (better Shortage) {
	// Reads by key get half of the open tables, and keep an eighth of that half for new tables.
	if open := d.Tables * 16 / 7; open > int64(s.OpenTables) && s.OpenTables < s.mostTables {
		better.FileLimit = int64(mostStoreFiles+s.connections+s.Tier.Files) + 2*open*4/3
	}
	// A little above half of the cache, tables begin to do without their filters.
	if cache := 2 * max(d.IndexBytes+d.LackingBytes, d.TableBytes/indexShare); d.LackingBytes > 0 || cache > s.CacheBlocks+d.MoreIndexBytes*4/3 {
		better.CacheBlocks = share(2*cache+mb, mb, 64*tb)
	}
	return better
}
