package dynamo

import (
	"github.com/rondokv/rondo/cluster/elementcache"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sickness"
)

// Time is an instant of a monotonic clock, in nanoseconds since an origin of the node's own. Deadlines are kept in it:
// unlike the hybrid clock it is never pushed ahead by a peer.
type Time int64

// Millisecond is one in Time.
const Millisecond Time = 1e6

// Host is the node that a partition's core runs on: its rows, its clock and whom it hears. The core calls it from within a
// step. No method may wait for anything but the disk's reads.
type Host interface {
	// Get returns the row under an engine key, nil when there is none. dst is empty; the row may come in its spare room
	// and is valid as long as that is not used again.
	Get(dst, key []byte) (row []byte, err error)
	// Scan calls fn with the rows of [lo, hi) in ascending order until fn returns false. key and row are valid during fn.
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	// ScanBack is Scan in descending order.
	ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error

	// Now returns the hybrid clock's reading: not behind any that was issued or observed.
	Now() object.HLC
	// Tick issues n consecutive readings, above the given one and all that were issued or observed, and returns the
	// first; false when the clock's durable ceiling is in the way.
	Tick(above object.HLC, n int) (object.HLC, bool)
	// Observe takes in a peer's reading; an error when it is further ahead than clocks may drift. Rows stamped up to the
	// reading may be stored in the same step, so when it returns a durable ceiling must be above it: a node that forgot
	// how far it was pushed ahead would stamp writes below rows that it holds. While there is no such ceiling, the error is ErrClockCeiling.
	Observe(peer object.HLC) error

	// Alive reports whether a member is thought to be reachable. One whose clock is too far ahead must not be: it is heard,
	// but all that it says is refused, and as a primary it could promise nothing.
	Alive(object.NodeID) bool
	// HintRoom reports whether the node takes more hints: those of all its partitions together are bounded.
	HintRoom() bool
	// ReadBegins, ReadTook and Speculate are Pace's, of the node.
	ReadBegins() Time
	ReadTook(Time)
	Speculate(questions int) bool
	// Random returns 64 random bits.
	Random() uint64
	// Parse makes the operation that a peer forwarded from its body.
	Parse(slot object.Slot, body []byte) (ForwardedOp, error)
}

// Options are what a partition's core is made of.
type Options struct {
	ID     object.NodeID
	Inc    object.Incarnation
	Secret object.Secret
	DC     string // this node's datacenter; empty: the one that the ring has for it
	// NoHints says that the node keeps no hints in any partition, so that a new one need not look for its own.
	NoHints bool
	// Founds says that nobody has run a write of the partition yet.
	Founds bool
	// Frequency is object.Input's. Peek is Host.Get for a read that it must not count as a use. Both are nil where uses are never counted.
	Frequency func(key object.KeyRef) (counter int, counted bool)
	Peek      func(dst, key []byte) (row []byte, err error)
	// HasRoom is object.Budget's; nil: no operation is refused for its memory.
	HasRoom func(bytes int) bool
	// Disks is nil if only the store knows when it is full.
	Disks Disks
	// AcceptDataLoss lets a damaged register be rebuilt without the owners that cannot answer. Committed transactions may be lost then.
	AcceptDataLoss bool
	// LargeStrings may be nil.
	LargeStrings rows.LargeStrings
	// MayPage is object.Input's.
	MayPage func() bool
	// Lifetime returns after how many ms a key expires that is written without an expiry; 0: never. Only a cache's keys have a lifetime. nil: there is
	// no cache.
	Lifetime func(name []byte) int64
	// NoCache reports that Lifetime returns 0 for all keys at present, which saves scans; nil: it never does.
	NoCache func() bool
	// KeepsSiblings reports whether a key has the rule "conflict: siblings"; nil: no key has. It is called for each key that is loaded, with
	// mutexes held.
	KeepsSiblings func(name []byte) bool
	// LinearOnly reports whether only writes at LINEAR may change a key, except for expiry, eviction and flushes; nil: no key is like that.
	LinearOnly func(name []byte) bool
	// Checkpoints lets the cluster recognise an old copy of this node's disk; nil: the node keeps no checkpoints.
	Checkpoints Checkpoints
	// Elements has what was read lately of long collections; nil keeps nothing. The driver tells it of rows that it removes itself: see Batch.
	Elements *elementcache.Cache
	// BusyUntil returns until when a node counts as busy with a large step; nil: no node ever is. Operations that depend on the node do not time
	// out before that.
	BusyUntil func(object.NodeID) Time
	// Sickness returns the state that a node has announced; nil: all are healthy.
	Sickness func(object.NodeID) sickness.State
	// Working is called within a step, before a large operation that began in an earlier step is loaded and evaluated; it may be nil.
	Working func(ring.Partition, Work)
	// Progress is called again and again while this node coordinates a large transaction over several slots, and keeps the node busy. pause is how
	// long the coordinator may compute before its next steps. It may be nil.
	Progress func(pause Time)
	// Snapshot returns a snapshot of the slot of a request. It is called within a step, and only for requests with ReadsLong.
	Snapshot func(*Request) object.Snapshot
	// SyncTransactions reports whether a compound transaction that changes several rows is synced, so that a power cut cannot split it.
	// nil: it is false.
	SyncTransactions func() bool
	// Batch returns an operation that runs the first n of ops one after the other, and leaves each reply in its own Op. All of them write, and
	// have the same keys. With n below 2 there is no batch. nil: there never is.
	Batch func(ops []Op) (all Op, n int)
	// Errors words the errors of forwarded operations without Needs.Errors, such as the steps of a spanning transaction.
	// nil: they are sent as their Error text.
	Errors ErrorWriter
	// KeepReceipt is called with each Write that this node makes with receipts; nil: none is kept. The driver keeps those that it receives.
	KeepReceipt func(*wire.Write)
	// Receipts has the receipts that were kept; nil: no transaction is repeated.
	Receipts ReceiptLog

	Limits Limits

	// Registers and Upgraded are ignored.
	//
	// Deprecated: Every cluster has registers, and all members have wire.FeatureLevel4 or later.
	Registers, Upgraded func() bool

	rows rows.Options // made of the others
}

// Limits bound what a partition's core holds and how long it waits. Zero fields take the defaults.
type Limits struct {
	// InFlight is how many operations may be under way at once (default 4096); more are ErrOverloaded.
	InFlight int
	// Speculate is after how long, at the latest, a read asks the replicas that it had not needed (default 10 ms).
	Speculate Time
	// RepairOneIn is how many reads go by until one asks all replicas, so that stale ones are found (default 16).
	RepairOneIn int
	// HintTimeout is how long a fallback may take to ack a hint before the node keeps the hint itself (default 400 ms).
	HintTimeout Time
	// HintWindow is for how long hints are kept for a node that takes none (default 3 h).
	HintWindow Time
	// ReplayTimeout is how long a hint being delivered waits for its ack before it is sent again (default 1 s).
	ReplayTimeout Time
	// ReplayRows and ReplayBytes bound one batch of hints being delivered (default 128 rows, 256 KiB).
	ReplayRows, ReplayBytes int
	// RoundTimeout is how long a deletion round may take (default 10 min), RoundPause how long messages from before one of its stages may be on
	// their way (default 2 s), and RoundAsk how often the others are asked whether they have done what a stage needs (default 100 ms).
	RoundTimeout, RoundPause, RoundAsk Time
	// DeadWindow is the logarithm of how many ms apart tombstones may be stamped that are purged together (default 17, two minutes).
	DeadWindow uint8
	// CacheGrace is after how long what is dead of a cache's keys is purged without a deletion round (default 10 min).
	CacheGrace Time
	// AuditRows is how many stored rows one question compares (default 512). AuditBytes is after how many bytes an audit stores its
	// position (default 16 MiB).
	AuditRows, AuditBytes int
	// Reissues is how often an operation is stamped again above what shadows it (default 4).
	Reissues int
	// TellRecent is from how many elements of a key on replicas that differ send each other recent changes in place of all (default 512).
	TellRecent int
	// PackBytes is how many bytes the elements of a key may take inside its key row (default 1 KiB), twice as many where they are few. More
	// have rows of their own.
	PackBytes int
	// RankBlock is how many members of a sorted set the blocks have at least by which ranks are counted (default 256).
	RankBlock int
	// MinGap is about how many deleted elements must follow each other for scans to jump over them (default 32).
	MinGap int
	// LongBytes is the size above which links let shorter messages overtake a message (default wire.LongAbove).
	LongBytes int
}
