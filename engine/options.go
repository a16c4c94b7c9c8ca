package engine

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"os"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowcache"
	"github.com/rondokv/rondo/internal/machine/cores"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/internal/tier"
)

// Durability says what a returned Wait promises. Under all three an acknowledged write survives the death of the process.
type Durability uint8

const (
	// EverySec syncs the log in the background once a second: a power loss takes at most about the last second.
	EverySec Durability = iota
	// Always syncs the log before Wait returns; writes that arrive together share the sync.
	Always
	// No leaves it to the kernel when the log reaches the disk.
	No
)

// Defaults of Options.
const (
	DefaultRowCacheBytes   = 128 << 20
	DefaultBlockCacheBytes = 128 << 20
	DefaultMemTableBytes   = 32 << 20
	DefaultDiskReserve     = 256 << 20
	DefaultSyncInterval    = time.Second
)

// Options of Open. The zero value is a store with defaults.
type Options struct {
	Durability Durability
	// RowCacheBytes bounds the row cache; negative turns it off.
	RowCacheBytes int64
	// RowCacheShards is into how many parts with their own locks the row cache is split. 0: it follows the cores.
	RowCacheShards int
	// Lend may give the row cache a rowcache.Loan. Close calls end, which must take the loan back. It may be nil.
	Lend func(*rowcache.Cache) (end func())
	// BlockCacheBytes bounds Pebble's cache of uncompressed blocks, together with the filters and indexes of package lookup.
	BlockCacheBytes int64
	// MemTableBytes is the size of one memtable; up to three exist at once.
	MemTableBytes int64
	// BufferParts is into how many parts with their own locks the write buffer is split. It is rounded down to 1, 2, 4 or 8.
	BufferParts int
	// CacheBytes is the size of the data if the store is a cache; 0 if it is none. A cache compacts less often, and so takes more disk
	// space and scans more slowly.
	CacheBytes int64
	// Compactions is how many compactions may run at once when they fall behind. 0: half of the cores, at most 4.
	Compactions int
	// MaxOpenFiles bounds the tables that are kept open.
	MaxOpenFiles int
	// DiskReserve is the room in bytes below which writes that grow the store are refused; writes that free room may use
	// three quarters of it. Negative turns the check off.
	DiskReserve int64
	// SyncInterval is the period of the background sync and of the high-water mark.
	SyncInterval time.Duration
	// AcceptDataLoss lets Open continue with a damaged or shortened log. What is readable is kept, the rest is lost.
	AcceptDataLoss bool
	// DeferFormat lets the previous release open an older directory until Format.Raise is called.
	DeferFormat bool
	// Tier is the storage tier for cold tables; nil: none. A directory with tables in a tier does not open without it.
	Tier *tier.Options
	// Secret is the hash secret for a new directory, equal on all nodes of a cluster; zero: a random one. An existing directory
	// keeps its own: see Store.Identity.
	Secret object.Secret
	// OnFatal is called once, in a goroutine of its own, after a failed write or fsync. It should end the process without waiting
	// for calls into the store, which may never return.
	OnFatal func(error)
	// OnWritable is called with the reason when the store begins to refuse writes for a time, and with nil when it accepts them
	// again. It must not call the store.
	OnWritable func(reason error)
	// Log receives the few messages for operators. It must be safe for concurrent use.
	Log func(msg string)

	// FS is the file system; nil means the operating system's.
	FS vfs.FS
	// BootID returns a name of this run of the kernel ("" = unknown).
	BootID func() string
}

func (o Options) withDefaults() Options {
	o.RowCacheBytes = cmp.Or(o.RowCacheBytes, DefaultRowCacheBytes)
	o.BlockCacheBytes = cmp.Or(o.BlockCacheBytes, DefaultBlockCacheBytes)
	o.MemTableBytes = cmp.Or(o.MemTableBytes, DefaultMemTableBytes)
	o.DiskReserve = cmp.Or(o.DiskReserve, DefaultDiskReserve)
	o.SyncInterval = cmp.Or(o.SyncInterval, DefaultSyncInterval)
	o.MaxOpenFiles = cmp.Or(o.MaxOpenFiles, 1000)
	sizes := sizing.Defaults(cores.Limit())
	o.Compactions = cmp.Or(o.Compactions, sizes.Compactions)
	o.RowCacheShards = cmp.Or(o.RowCacheShards, sizes.RowCacheShards)
	if o.FS == nil {
		o.FS = logfs.OS()
	}
	if o.OnFatal == nil {
		o.OnFatal = func(error) {}
	}
	if o.Log == nil {
		o.Log = func(string) {}
	}
	if o.OnWritable == nil {
		o.OnWritable = func(error) {}
	}
	if o.BootID == nil {
		o.BootID = kernelBootID
	}
	return o
}

func random64() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // crypto/rand never fails: it ends the process instead
	return binary.BigEndian.Uint64(b[:])
}

// kernelBootID names this run of the kernel. While it is the same, no power was lost, so nothing that the kernel was given can be
// gone.
func kernelBootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
