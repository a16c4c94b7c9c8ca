package rows

import (
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// Reader is the part of a store that rows are read from.
type Reader interface {
	// Get returns the row under an engine key, nil when there is none. dst is empty; the row may come in its spare room.
	Get(dst, key []byte) (row []byte, err error)
	// Scan calls fn with the rows of [lo, hi) in ascending order until fn returns false. key and row are valid during fn.
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
}

// Batch collects the writes of the partition's current step.
type Batch interface {
	// Put adds a write. Its bytes belong to the batch from then on.
	Put(object.Write)
	// Count reports how a write changes the number and the size of keys.
	Count(Count)
	// Pending reports whether the batch has writes. A Reader does not see them yet.
	Pending() bool
}

// Host is the partition that a Store belongs to. It is called within the partition's steps, and waits for nothing but reads of the disk.
type Host interface {
	Reader
	Batch
	Bundling
	Journal
	// ScanBack is Scan in descending order.
	ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error
	// Now returns the reading of the hybrid clock.
	Now() object.HLC
	// Database returns the tombstone of a database.
	Database(db uint8) object.Stamp
	// Purged returns up to where the tombstones of a key are purged, and the window of object.KeyState.
	Purged(name []byte) (upTo object.HLC, window uint8)
	// Contended returns how many elements of a key the operations under way may remove. A run reads that many more.
	Contended(object.KeyRef) int
	// Standalone reports whether the ring has no other member, and OnlyReplica whether the partition has no other replica.
	Standalone() bool
	OnlyReplica() bool
	// Corrupt reports rows that could not be read during a write. The write goes on without them, so the batch may have a wrong
	// count or index. The host discards it, unless the rows are damaged for good.
	Corrupt(object.KeyRef, error)
}

// Options are shared by the Stores of a node, and must not change.
type Options struct {
	Secret object.Secret
	// Elements caches element rows; nil caches nothing.
	Elements     *elementcache.Cache
	LargeStrings LargeStrings
	PackedHead   PackedHead
	StringHead   StringHead
	Defers       Defers
	// KeepsSiblings sets object.KeyState.KeepsSiblings of each key that is loaded.
	KeepsSiblings func(name []byte) bool
	// PackBytes is how many bytes the elements of a key may take inside its key row.
	PackBytes int
	// StringBytes is how many bytes a string may take inside its key row. A longer string is detached. 0 detaches no string.
	// A string with an expiry is detached earlier: see InlineBytes.
	StringBytes int
	// TellRecent is the number of elements from which replicas that differ send each other recent changes instead of all elements.
	TellRecent int
	// RankBlock is the least number of elements in a block of an index.
	RankBlock int
	// MinGap is about how many deleted elements must follow each other for scans to jump over them.
	MinGap int
}

// Offline completes the options of a Store outside a node, such as the merge of a backup. That Store reads every row whole, caches no
// string, and has no keyspace rules.
func Offline(o Options) Options {
	o.LargeStrings = noLargeStrings{}
	o.PackedHead = func([]byte) (object.KeyRow, int) { return object.KeyRow{}, 0 }
	o.StringHead = func(_, _ []byte) []byte { return nil }
	o.Defers = func(Overwrite) bool { return false }
	o.KeepsSiblings = func([]byte) bool { return false }
	return o
}

type noLargeStrings struct{}

func (noLargeStrings) Get(object.Slot, []byte) (LargeString, bool) { return LargeString{}, false }
func (noLargeStrings) Put(object.Slot, []byte, LargeString)        {}

// Store gives access to the rows of one partition. It is not safe for concurrent use.
type Store struct{ shared }

// shared is what a Store shares with its Keys.
type shared struct {
	host   Host
	opts   *Options
	caches *caches // nil until a collection needs them
}

// caches are what a partition remembers of some of its collections.
type caches struct {
	edges    map[string]*edges
	ranks    []*ranks  // the most recently used is last
	recents  []*recent // likewise
	gaps     []*gaps
	lastScan *expiryScan

	witnesses map[uint64][]byte // subs by key hash; the element may be gone
}

// NewStore returns the Store of a partition.
func NewStore(host Host, opts *Options) Store { return Store{shared{host: host, opts: opts}} }

// Reset drops all that is cached. Call it when rows were lost.
func (st *Store) Reset() {
	st.caches = nil
	st.opts.Elements.Clear()
}

// Forget is Reset for the keys of some writes. The element cache, which all partitions share, keeps the other keys.
func (st *Store) Forget(ws []object.Write) {
	st.caches = nil
	st.opts.Elements.Forget(ws)
}

func (s *shared) cache() *caches {
	if s.caches == nil {
		s.caches = new(caches)
	}
	return s.caches
}

// Key is one key of a Store, and the state that its rows are loaded into. It is passed by value, so that it is never allocated.
type Key struct {
	*shared
	state *object.KeyState
	slot  object.Slot
	ref   object.KeyRef

	// Set while the elements of a read set are loaded:
	budget  loadBudget
	scratch *Scratch
}

// Key returns the key that ref names. It reads nothing.
func (st *Store) Key(state *object.KeyState, slot object.Slot, ref object.KeyRef) Key {
	return Key{shared: &st.shared, state: state, slot: slot, ref: ref}
}

func (key Key) keepsSiblings() bool {
	return key.opts.KeepsSiblings(key.ref.Name)
}

// appendRowKey appends the engine key of the key row.
func (key Key) appendRowKey(dst []byte) []byte {
	return object.AppendHashedKey(dst, key.slot, key.ref, key.state.KeyHash(&key.opts.Secret, key.ref.Name))
}

// rowKey returns the engine key of an element, or of the key row if sub is nil.
func (key Key) rowKey(sub []byte) []byte {
	return append(key.appendRowKey(make([]byte, 0, object.RowKeyLen(key.ref)+len(sub))), sub...)
}

// Scratch is the memory for loading and storing the rows of one operation.
type Scratch struct {
	Rows []byte // rows as read; the key states point into it
	Out  []byte // keys and rows to store, if they are not sent
	// Budget limits what is loaded; it may be nil.
	Budget *object.Budget
	// MaxRunRows is how many rows the runs of a read set may have, or the load fails with ErrMany; 0: any number.
	MaxRunRows int
	runRows    int // how many more
	// Clears lets a load of one key row leave out packed elements that have expired up to this stamp. A write must then raise the key's
	// tombstone to the expiry.
	Clears object.Stamp
	// Overwritten lets a load leave keys unread: see Defers. A write must then be an overwrite with a stamp above this time.
	Overwritten object.HLC
	// Superseded is Overwritten for the merge of an overwrite that has been evaluated already.
	Superseded object.HLC

	key         []byte
	pack        []byte
	transient   []byte                 // see object.ElementRef.Transient
	loaded      []loadedRow            // by key
	values      map[*ranks]*valueIndex // of the lists that were searched
	strings     bool                   // object.ReadSet.Strings
	noStrings   bool                   // object.ReadSet.NeedsNoStrings
	head        bool                   // a PackedHead may do
	stringHeads bool                   // a StringHead may do

	ReadOnly bool // nothing will be stored
	MayLong  bool // the driver reads the elements of long collections itself: see LongElements
	MayWalk  bool // the driver walks over a long collection for a sample: see Unwalked
	Long     bool // the elements of such a collection were left out
}

// loadedRow describes a key row as it was loaded.
type loadedRow struct {
	presence Presence
	stamps   keyStamps
	expiry   int64
	exists   bool // the store has the row
	detached bool // the store has a string row too
	short    bool // see object.Write.WasShort
	unsound  bool // its pack was wrong on the disk; only assertions find that out
}

// Trim frees the buffers that have more than most bytes.
func (s *Scratch) Trim(most int) {
	s.values = nil
	if cap(s.Rows) > most {
		s.Rows = nil
	}
	if cap(s.pack) > most {
		s.pack = nil
	}
	if cap(s.Out) > most {
		s.Out = nil
	}
}

func (s *Scratch) budget() loadBudget {
	if s.MaxRunRows == 0 {
		return loadBudget{Budget: s.Budget}
	}
	return loadBudget{s.Budget, &s.runRows}
}

// Begin prepares s for the keys of a read set.
func (s *Scratch) Begin(rs *object.ReadSet) {
	s.Long, s.loaded, s.runRows, s.strings = false, s.loaded[:0], s.MaxRunRows, rs.Strings
	s.stringHeads, s.noStrings = rs.HeadsSuffice(), rs.NeedsNoStrings()
	s.head = s.Clears.HLC != 0 && len(rs.Keys) == 1 && len(rs.Elements) == 0
}

// RoomForOne doubles a long slice that is full. append would add only a quarter, and so copy each element five times.
func RoomForOne[T any](s []T) []T {
	if len(s) < cap(s) || len(s) < 1024 {
		return s
	}
	return slices.Grow(s, len(s))
}
