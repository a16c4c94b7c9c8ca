package sizing

import "math/bits"

const (
	mb = 1 << 20
	gb = 1 << 30
	tb = 1 << 40
)

// Auto in a setting leaves its size to For.
const Auto = -1

// smallCores is the most cores of a small node.
const smallCores = 4

// Machine is the resources of a node.
type Machine struct {
	Cores       int
	MemoryBytes int64
	DiskBytes   int64 // 0: unknown
	Files       int   // the limit of open files
}

// Settings are the choices of the user that affect the sizes.
type Settings struct {
	// In bytes, or Auto. A MemoryLimit of 0 is no limit.
	MemoryLimit, CacheRows, CacheBlocks, DiskReserve int64

	MaxClients     int
	Sentinel, Tier bool
	Embedded       bool // the machine's memory belongs to another program
}

// Sizes is the result of For.
type Sizes struct {
	Memory
	Workers
	Files
	Tier Tier // zero without a tier

	DiskReserve int64 // at the start
}

// Workers says how much work of each kind runs at once.
type Workers struct {
	LinkLanes      int // goroutines that handle one peer's messages; 0: the link's reader does
	BufferParts    int // of the write buffer
	Compactions    int
	CommitWaiters  int
	Pushers        int // goroutines that write messages to clients
	Evictors       int
	Expirers       int
	ReadAheads     int // goroutines that wait for the disk on behalf of peers
	PeerRequests   int // requests of peers over several slots
	PeerQuestions  int // handlers of package ask
	RowCacheShards int
}

// Tier is the limits of the storage tier.
type Tier struct {
	Transfers   int   // tables that move at once
	Reads       int   // under way
	Files       int   // sockets or files
	MemoryBytes int64 // for read-ahead, the parts of uploads, and connections

	ReadAheadBytes int64 // of all scans
}

// For returns the sizes of a node. It keeps each setting that is not Auto.
func For(m Machine, s Settings) Sizes {
	s.MemoryLimit = orAuto(s.MemoryLimit, share(m.MemoryBytes/10*8, 64*mb, 64*tb))
	s.CacheRows = orAuto(s.CacheRows, share(m.MemoryBytes/cacheOfMachine, 64*mb, 64*tb))
	s.CacheBlocks = orAuto(s.CacheBlocks, share(m.MemoryBytes/cacheOfMachine, 64*mb, 64*tb))
	s.DiskReserve = orAuto(s.DiskReserve, DiskReserve(m.DiskBytes))
	tier := tierOf(m, s)
	return Sizes{
		Memory: memoryOf(m, s), Workers: workersOf(max(m.Cores, 1)), Files: filesOf(m, s, tier.Files), Tier: tier,
		DiskReserve: s.DiskReserve,
	}
}

// DiskReserve returns the automatic reserve of a disk.
func DiskReserve(diskBytes int64) int64 { return share(diskBytes/100, 64*mb, gb) }

// HintBytes returns the automatic limit of the hints on a disk.
func HintBytes(diskBytes int64) int64 { return share(diskBytes/10, 64*mb, 64*tb) }

// Defaults returns the sizes for a layer whose options name none. They are those of a small node, except for the work that only needs cores.
func Defaults(cores int) Sizes {
	small, all := For(Machine{}, Settings{Tier: true}), workersOf(cores)
	small.Compactions, small.CommitWaiters = min(all.Compactions, 4), all.CommitWaiters
	small.Pushers, small.RowCacheShards = all.Pushers, all.RowCacheShards
	return small
}

// Large reports whether a node with so many cores is large.
func Large(cores int) bool { return cores > smallCores }

// scale returns how many times a node has the numbers of a small node.
func scale(cores int) int { return min(max(cores/smallCores, 1), 16) }

func workersOf(cores int) Workers {
	n := scale(cores)
	w := Workers{
		Compactions: min(max(cores/2, 1), 32), CommitWaiters: cores, Pushers: min(cores, 32), RowCacheShards: min(4*cores, 256),
		BufferParts: min(1<<bits.Len(uint(n-1)), 8), Evictors: n, Expirers: n, ReadAheads: 64 * n, PeerRequests: 1024 * n, PeerQuestions: 16 * n,
	}
	if Large(cores) {
		w.LinkLanes = min(cores/2, 32)
	}
	return w
}

func tierOf(m Machine, s Settings) Tier {
	const (
		bytes = 48 * mb
		files = 272 // 256 reads, with uploads and deletions beside them
		// Each call to a hanging mount blocks a thread, and Go ends a process with 10,000 threads.
		mostScale = 8

		leastAhead, mostAhead = 2 * mb, 20 * mb
		aheadOfStore          = 12 // read-ahead takes at most this part of the store's memory
	)
	if !s.Tier {
		return Tier{}
	}
	n := max(min(int(grow(m, s, bytes)/bytes), m.Files/growthShare/files, mostScale), 1)
	t := Tier{Transfers: 2 * n, Reads: 256 * n, Files: min(m.Files/8, files*n), MemoryBytes: bytes * int64(n), ReadAheadBytes: mostAhead}
	if s.MemoryLimit > 0 {
		t.ReadAheadBytes = share(storeBytes(s.MemoryLimit)/aheadOfStore, leastAhead, mostAhead)
	}
	return t
}

func orAuto(setting, auto int64) int64 {
	if setting == Auto {
		return auto
	}
	return setting
}

// share returns bytes in whole megabytes, between lo and hi.
func share(bytes, lo, hi int64) int64 { return min(max(bytes/mb*mb, lo), hi) }

// Clients and the store share the limit of open files. The store cannot write without files, so it gets a quarter of the limit,
// within these bounds.
const (
	leastStoreFiles = 104 // tables, logs, listeners, links to a few nodes
	mostStoreFiles  = 1100
	otherFiles      = 100 // of these, all but the tables

	// The store takes up to usualSpareFiles more, and on a large node one for each diskPerFile of its disk.
	usualSpareFiles = 127_000
	diskPerFile     = 64 * mb
)

// Files divides the limit of open files.
type Files struct {
	OpenTables      int
	ConnectionFiles int // for all client ports together
	MostClients     int // the highest maxclients. A Sentinel keeps a quarter of ConnectionFiles for its port

	mostTables  int // OpenTables with any file limit
	connections int // that the settings ask for
}

// filesOf gives the tables three quarters of the files that maxclients leaves unused, beside the files that are kept from clients.
func filesOf(m Machine, s Settings, tierFiles int) Files {
	kept := keptFiles(m.Files)
	left := m.Files - kept - tierFiles
	f := Files{ConnectionFiles: left, MostClients: left, connections: s.MaxClients}
	if s.Sentinel { // its port has a maxclients of its own
		f.MostClients, f.connections = left-left/4, 2*s.MaxClients
	}
	mostSpare := int(min(max(m.DiskBytes/diskPerFile, usualSpareFiles), usualSpareFiles*int64(scale(m.Cores))))
	f.OpenTables = max(1, kept-otherFiles) + min(max(left-f.connections, 0)/4*3, mostSpare)
	f.mostTables = mostStoreFiles - otherFiles + mostSpare
	return f
}

// keptFiles returns how many files of a limit are kept from clients.
func keptFiles(limit int) int {
	return min(mostStoreFiles, max(limit/4, min(leastStoreFiles, limit*3/4)))
}
