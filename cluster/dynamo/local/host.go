package local

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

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

	// Peer returns the state of a member, or of this node. It is called several times for each operation.
	Peer(object.NodeID) Peer
	// HintRoom reports whether the node takes more hints: those of all its partitions together are bounded.
	HintRoom() bool
	// ReadBegins, ReadTook and Hedge are those of the node's Pace.
	ReadBegins() timing.Time
	ReadTook(timing.Time)
	Hedge(questions int) bool
	// Random returns 64 random bits.
	Random() uint64
	// Parse makes the operation that a peer forwarded from its body.
	Parse(slot object.Slot, body []byte) (request.ForwardedOp, error)
}

// Peer is the state of a member in one node's view. The zero Peer is a node that is down.
type Peer struct {
	// Alive says that the member is thought to be reachable. The node itself always is. A member whose clock is too far ahead is not:
	// its messages are refused, and as a primary it could promise nothing.
	Alive bool
	// HeldDown says that the member is up, and is not Alive only because it has failed too often. See Env.HeldDown.
	HeldDown bool
	// CutOff says that the member is alive and in this datacenter, but most of the cluster cannot reach it. Only the local levels prefer it.
	CutOff bool
	// Overdue says that the member is silent at present, while other nodes answer. It may be wrong at any time.
	Overdue bool
	// Sickness is the state that the member has announced, or sickness.Late.
	Sickness sickness.State
	// BusyUntil is the time until which the member counts as busy with a large step. Operations that depend on it do not time out earlier.
	BusyUntil timing.Time
}

// Sick reports whether the member is avoided as a primary and by reads.
func (p Peer) Sick() bool { return p.Sickness.Sick() }

// AnnouncesSickness is Sick, except for a late member. That member keeps its slots in the clients' maps, so it keeps them in listings too.
func (p Peer) AnnouncesSickness() bool { return p.Sick() && p.Sickness != sickness.Late }

// Avoided reports whether the member is the last choice to run an operation at a level.
func (p Peer) Avoided(level quorum.Level) bool { return p.Sick() || p.CutOff && !level.Local() }

// Options are what a partition's core is made of. Every part is required, except IsCold.
type Options struct {
	ID     object.NodeID
	Inc    object.Incarnation
	Secret object.Secret
	KeyRules
	// NoHints says that the node keeps no hints in any partition, so that a new one need not look for its own.
	NoHints bool
	// Frequency is object.Input's. Peek is Host.Get for a read that does not count as work of the step.
	Frequency func(key object.KeyRef) (counter int, counted bool)
	Peek      func(dst, key []byte) (row []byte, err error)
	// Skim is Host.Scan, except that it may pass nil for a long row. Only the opening of a partition calls it.
	Skim func(lo, hi []byte, fn func(key, row []byte, size int) bool) error
	// IsCold begins to fetch a row, and reports whether a read would wait for a storage tier. It needs no mutex. It is nil
	// on a node without a tier.
	IsCold func(key []byte) bool
	// PackedHead saves the download of expired collections.
	PackedHead rows.PackedHead
	// StringHead saves the reads of strings that an operation does not need.
	StringHead rows.StringHead
	// Defers saves the reads of rows that are overwritten.
	Defers rows.Defers
	// HasRoom is object.Budget's.
	HasRoom   func(bytes int) bool
	Disks     Disks
	HintPacer HintPacer
	// AcceptDataLoss lets a damaged register be rebuilt without the owners that cannot answer. Committed transactions may be lost then.
	AcceptDataLoss bool
	LargeStrings   rows.LargeStrings
	// WeakWrite is called when this node begins a client's write that needs no majority of the replicas.
	WeakWrite func()
	// Checkpoints lets the cluster recognise an old copy of this node's disk.
	Checkpoints Checkpoints
	// Elements has what was read lately of long collections. The driver tells it of rows that it removes itself: see Batch.
	Elements *elementcache.Cache
	// Working is called within a step, before a large operation that began in an earlier step is loaded and evaluated.
	Working func(ring.Partition, timing.Work)
	// AuditChanged is called within a step that may change a settled AuditStatus.
	AuditChanged func(ring.Partition)
	// Progress is called again and again while this node coordinates a large transaction over several slots, and keeps the node busy. pause is how
	// long the coordinator may compute before its next steps.
	Progress func(pause timing.Time)
	// Snapshot returns a snapshot of the slot of a request. It is called within a step, and only for requests with ReadsLong.
	Snapshot func(*request.Request) object.Snapshot
	// SyncTransactions reports whether a compound transaction that changes several rows is synced, so that a power cut cannot split it.
	SyncTransactions func() bool
	// Batch returns an operation that runs the first n of ops one after the other, and leaves each reply in its own Op. All of them write, and
	// have the same keys. With n below 2 there is no batch.
	Batch func(ops []request.Op) (all request.Op, n int)
	// Errors words the errors of forwarded operations without Needs.Errors, such as the steps of a spanning transaction.
	Errors request.ErrorWriter
	// TimeConfirmed reports whether a majority of the members has confirmed the time of Host.Now.
	TimeConfirmed func() bool
	// WallMillis returns the machine's clock, which dates the empty partitions of a node that does not know the time yet.
	WallMillis func() int64
	// Receipts has the receipts that were kept.
	Receipts ReceiptLog
	// Outbox chooses the writes that get a record. The driver passes each stored batch to Outbox.Stored.
	Outbox *outbox.Outbox

	Limits Limits

	rows rows.Options // made of the others
}

// KeyRules answer questions about the keyspace rules, which may change at any time. They are called for each key, with mutexes held.
type KeyRules struct {
	// Lifetime returns after how many ms a key expires that is written without an expiry; 0: never. Keys with a lifetime are a cache.
	Lifetime func(name []byte) int64
	// HasCache returns false if Lifetime returns 0 for all keys, which saves scans.
	HasCache func() bool
	// KeepsSiblings reports whether a key has the rule "conflict: siblings".
	KeepsSiblings func(name []byte) bool
	// LinearOnly reports whether only writes at LINEAR may change a key, except for expiry, eviction and flushes.
	LinearOnly func(name []byte) bool
	// WriteLevel returns the level at which a key is written unless its client chooses another. If that is below QUORUM, the keys of a
	// cache are evicted and swept even without a majority.
	WriteLevel func(name []byte) quorum.Choice
}

// DefaultKeyRules returns the KeyRules of a node without keyspace rules.
func DefaultKeyRules() KeyRules {
	return KeyRules{
		Lifetime:      func([]byte) int64 { return 0 },
		HasCache:      func() bool { return false },
		KeepsSiblings: func([]byte) bool { return false },
		LinearOnly:    func([]byte) bool { return false },
		WriteLevel:    func([]byte) quorum.Choice { return quorum.Choice{Level: quorum.Quorum} },
	}
}

// GuessesTime reports whether the time of Host.Now is unconfirmed.
func (o *Options) GuessesTime() bool { return !o.TimeConfirmed() }

// HintPacer limits the rate at which all partitions of a node deliver hints. Its methods are called within a step, and must not block.
type HintPacer interface {
	// MaySendHints reports whether a batch of any size may leave now. Otherwise the partition asks again after 100 ms.
	MaySendHints() bool
	// SentHints counts a batch that has left.
	SentHints(bytes int)
}

// Limits bound what a partition's core holds and how long it waits. Zero fields take the defaults.
type Limits struct {
	// InFlight is how many operations may be under way at once (default 4096); more are ErrOverloaded.
	InFlight int
	// Speculate is after how long, at the latest, a read hedges: it asks the replicas that it had not needed (default 10 ms).
	Speculate timing.Time
	// RepairOneIn is how many reads go by until one asks all replicas, so that stale ones are found (default 16).
	RepairOneIn int
	// HintTimeout is how long a fallback may take to ack a hint before the node keeps the hint itself (default 400 ms).
	HintTimeout timing.Time
	// HintWindow is for how long hints are kept for a node that takes none (default 3 h).
	HintWindow timing.Time
	// ReplayTimeout is how long a hint being delivered waits for its ack before it is sent again (default 1 s).
	ReplayTimeout timing.Time
	// ReplayRows and ReplayBytes bound one batch of hints being delivered (default 128 rows, 256 KiB).
	ReplayRows, ReplayBytes int
	// RoundTimeout is how long a deletion round may take (default 10 min), RoundPause how long messages from before one of its stages may be on
	// their way (default 2 s), and RoundAsk how often the others are asked whether they have done what a stage needs (default 100 ms).
	RoundTimeout, RoundPause, RoundAsk timing.Time
	// DeadWindow is the logarithm of how many ms apart tombstones may be stamped that are purged together (default 17, two minutes).
	DeadWindow uint8
	// CacheGrace is after how long what is dead of a cache's keys is purged without a deletion round (default 10 min).
	CacheGrace timing.Time
	// AuditRows is how many stored rows one question compares (default 512). AuditBytes is after how many bytes an audit stores its
	// position (default 16 MiB).
	AuditRows, AuditBytes int
	// TellRecent is from how many elements of a key on replicas that differ send each other recent changes in place of all (default 512).
	TellRecent int
	// PackBytes is how many bytes the elements of a key may take inside its key row (default 1 KiB), twice as many where they are few. More
	// have rows of their own.
	PackBytes int
	// StringBytes is how many bytes a string may take inside its key row (default 16 KiB).
	StringBytes int
	// RankBlock is how many members of a sorted set the blocks have at least by which ranks are counted (default 256).
	RankBlock int
	// MinGap is about how many deleted elements must follow each other for scans to jump over them (default 32).
	MinGap int
	// LongBytes is the size above which links let shorter messages overtake a message (default wire.LongAbove).
	LongBytes int
}

// Disks reports on the disk space of the members. No method may wait.
type Disks interface {
	// Full reports whether this node or a peer has only its reserve left. The answer for a peer may be late.
	Full(object.NodeID) bool
	// RecentlyFull reports whether this node is full, or was full a short time ago.
	RecentlyFull() bool
	// CanCatchUp reports whether this node has so much of its reserve left that it can store the writes that it has missed.
	CanCatchUp() bool
}

// NoReserve is the Disks of stores that keep no reserve. Such a store never counts as full.
type NoReserve struct{}

// Full returns false.
func (NoReserve) Full(object.NodeID) bool { return false }

// RecentlyFull returns false.
func (NoReserve) RecentlyFull() bool { return false }

// CanCatchUp returns true.
func (NoReserve) CanCatchUp() bool { return true }

// Checkpoints is the node's rollback.Detector, which all partitions share. Rounds call it from within a step, so no method may wait. A round
// repeats a call until it returns true.
type Checkpoints interface {
	// Reach reports whether the node has synced a round's checkpoint, and begins to sync it.
	Reach(rollback.Checkpoint) (synced bool)
	// Require reports whether the node has synced that all members have the checkpoint, and begins to sync that.
	Require(c rollback.Checkpoint, mark object.HLC) (synced bool)
	// RequireOf is Require for a round of some members.
	RequireOf(members []object.NodeID, c rollback.Checkpoint, mark object.HLC) (synced bool)
}

// ReceiptLog has the receipts that a node has kept. The core calls it within a step, so no method may wait.
type ReceiptLog interface {
	// Keep takes the receipts of a Write that this node has made. The driver keeps those that it receives, if wire.Write.ProvesReceipts.
	Keep(*wire.Write)
	// Recall answers a question. The answer has no header, and belongs to the caller.
	Recall(*wire.Recall) *wire.Recalled
	// Has reports whether this very run of a tentative write has left its receipt.
	Has(*wire.Write) bool
	// Import adds all receipts with which another node has answered. It returns false if they are malformed.
	Import(body []byte) bool
}

func (l Limits) withDefaults() Limits {
	setDefault(&l.InFlight, 4096)
	setDefault(&l.Speculate, 10*timing.Millisecond)
	setDefault(&l.RepairOneIn, 16)
	setDefault(&l.HintTimeout, 400*timing.Millisecond)
	setDefault(&l.HintWindow, 3*3600_000*timing.Millisecond)
	setDefault(&l.ReplayTimeout, 1000*timing.Millisecond)
	setDefault(&l.ReplayRows, 128)
	setDefault(&l.ReplayBytes, 256<<10)
	setDefault(&l.RoundTimeout, 600_000*timing.Millisecond)
	setDefault(&l.RoundPause, 2000*timing.Millisecond)
	setDefault(&l.RoundAsk, 100*timing.Millisecond)
	setDefault(&l.DeadWindow, 17)
	setDefault(&l.CacheGrace, 600_000*timing.Millisecond)
	setDefault(&l.AuditRows, 512)
	setDefault(&l.AuditBytes, 16<<20)
	setDefault(&l.TellRecent, rows.LongElements)
	setDefault(&l.PackBytes, object.PackMax)
	setDefault(&l.StringBytes, rows.DefaultStringBytes)
	setDefault(&l.RankBlock, rows.DefaultRankBlock)
	setDefault(&l.MinGap, rows.DefaultMinGap)
	setDefault(&l.LongBytes, wire.LongAbove)
	return l
}

func setDefault[T int | uint8 | timing.Time](limit *T, value T) {
	if *limit <= 0 {
		*limit = value
	}
}
