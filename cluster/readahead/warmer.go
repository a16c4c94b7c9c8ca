package readahead

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Disk is the part of a store that knows which rows are in memory. Its methods may be called at any time, also during a write of the key.
// Without a tier, Fetch and Warm also get the keys of heads: see object.HeadPrefix.
type Disk interface {
	// Misses returns how many Gets have waited for the disk. It is called for each operation.
	Misses() int64
	// Fetch begins to read a row's block, and does not wait. It reports whether a Get might have to wait.
	Fetch(key []byte) (pending bool)
	// Warm returns when a row's block is in memory. It reports whether it had to wait for the disk.
	Warm(key []byte) (waited bool)
	// WatchScan runs a scan, and counts it if it reads from the disk.
	WatchScan(scan func())
	// WaitsForTier reports whether any goroutine reads from a storage tier. If not, a slow read has another cause, such as a busy processor.
	WaitsForTier() bool
	// PackedHead is a rows.PackedHead. Only a store with a tier has such heads.
	PackedHead(key []byte) (head object.KeyRow, packBytes int)
}

const (
	// coolAfter is after how many operations without a wait for the disk a Warmer stops asking. Asking costs about
	// a hundredth of a wait for a fast disk.
	coolAfter = 256
	// maxRows and maxBytes limit the keys that are warmed for one operation. Further rows are read under the lock.
	maxRows  = 1024
	maxBytes = 256 << 10
	// fetchWindow is how far ahead reads are begun again, since a tier skips the prefetches beyond its limit.
	fetchWindow = 128
	// scansAtOnce is how many collections WaitForDrops reads at the same time.
	scansAtOnce = 32
)

// Warmer brings the rows of operations into memory. It is safe for concurrent use.
type Warmer struct {
	// Defers reports whether the merge of an overwrite leaves the former row of a key unread at present. It may be replaced before any call.
	Defers func(name []byte) bool
	// MayReset reports whether the writer of an overwrite reads a key all the same. It must be set if Defers is replaced.
	MayReset func(slot object.Slot, name []byte) bool

	disk     Disk
	secret   object.Secret
	tiered   object.Rows // nil without a storage tier
	rehearse Rehearse    // likewise

	misses  atomic.Int64 // of the disk, when Cold last looked
	left    atomic.Int64 // operations until the node counts as warm
	strings atomic.Bool  // see ExpectStrings
	idle    sync.Pool    // of *Rows
}

// New returns a Warmer.
func New(disk Disk, secret object.Secret) *Warmer {
	return &Warmer{disk: disk, secret: secret, Defers: func([]byte) bool { return false }}
}

// LeavesUnread reports whether the writer of an overwrite leaves the former row of a key unread at present.
func (w *Warmer) LeavesUnread(slot object.Slot, name []byte) bool {
	return w.Defers(name) && !w.MayReset(slot, name)
}

// Rehearse fetches the rows of a Read, or those of a Forward with its parsed op. It may wait for the partition's mutex.
type Rehearse func(m wire.Message, op request.Op)

// UseTier says that some rows of a store are in a storage tier. Call it before any other method.
func (w *Warmer) UseTier(store object.Rows, r Rehearse) { w.tiered, w.rehearse = store, r }

// Tiered reports whether UseTier was called.
func (w *Warmer) Tiered() bool { return w.tiered != nil }

// HeadExpiry returns the expiry in the PackedHead of a key row; zero if there is no such head.
func (w *Warmer) HeadExpiry(key []byte) object.Expiry {
	head, _ := w.disk.PackedHead(key)
	return head.Expiry
}

// ExpectStrings says that the store has detached strings. Until then, no operation pays for warming their rows.
func (w *Warmer) ExpectStrings() {
	if !w.strings.Load() {
		w.strings.Store(true)
	}
}

// Cold reports whether reads have lately waited for the disk, or may wait for a tier. Only then is warming worth its cost.
func (w *Warmer) Cold() bool {
	if misses := w.disk.Misses(); misses != w.misses.Load() {
		w.misses.Store(misses)
		w.left.Store(coolAfter)
	}
	return w.left.Load() > 0 || w.Tiered()
}

// watchedRows counts the scans under a partition's lock that read from the disk.
type watchedRows struct {
	object.Rows
	disk Disk
}

func (w *watchedRows) Scan(lo, hi []byte, fn func(key, row []byte) bool) (err error) {
	w.disk.WatchScan(func() { err = w.Rows.Scan(lo, hi, fn) })
	return err
}

func (w *watchedRows) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) (err error) {
	w.disk.WatchScan(func() { err = w.Rows.ScanBack(lo, hi, fn) })
	return err
}

// Watch returns the rows for a scan under a lock. While the node is cold, the Disk counts the scan if it has to wait.
func (w *Warmer) Watch(rows object.Rows) object.Rows {
	if w.Cold() {
		return &watchedRows{rows, w.disk}
	}
	return rows
}

// Rows returns an empty list, for Wait. REQUIRES: Cold has returned true.
func (w *Warmer) Rows() *Rows {
	r, ok := w.idle.Get().(*Rows)
	if !ok {
		r = &Rows{warmer: w, tiered: w.Tiered()}
	}
	r.strings = w.strings.Load()
	return r
}

func (w *Warmer) release(r *Rows) {
	r.keys, r.bytes, r.heads, r.orders, r.ordered = r.keys[:0], r.bytes[:0], r.heads[:0], r.orders[:0], false
	r.ranges, r.span, r.rehearses, r.op, r.begun = nil, object.Span{}, false, nil, false
	w.idle.Put(r)
}

// Wait returns when the rows are in memory, and takes the list back.
func (w *Warmer) Wait(r *Rows) {
	w.left.Add(-1)
	if len(r.keys) > 1 && !r.begun {
		w.Fetch(r) // so the reads overlap
	}
	w.warm(r)
	w.release(r)
}

// Fetch begins the reads, drops the keys that need none, and reports whether any key is left.
func (w *Warmer) Fetch(r *Rows) bool {
	if len(r.heads) > 0 {
		r.dropHeads()
	}
	pending := r.keys[:0]
	for _, key := range r.keys {
		if w.disk.Fetch(key) {
			pending = append(pending, key)
		}
	}
	r.keys, r.begun = pending, true
	return len(pending) > 0
}

// FetchKey begins to read the row of a key.
func (w *Warmer) FetchKey(slot object.Slot, ref object.KeyRef) {
	r := w.Rows()
	r.Add(slot, ref, nil)
	w.Fetch(r)
	w.release(r)
}

// IsCold reports whether a Reader refuses a row. The read then goes on, and is counted in running.
func (w *Warmer) IsCold(key []byte, running *sync.WaitGroup) bool {
	r := w.Reader()
	err := r.warm(key)
	if err != nil {
		running.Go(r.Wait)
	}
	return err != nil
}

// WaitForSpan returns when as many rows of a span are in memory as one step of a comparison reads. REQUIRES: Tiered.
func (w *Warmer) WaitForSpan(span object.Span) { w.scan(span, maxRows+1) }

// WaitForDrops returns when the elements are in memory that rows.Key.DropElements reads under some key rows. REQUIRES: Tiered.
func (w *Warmer) WaitForDrops(keys [][]byte) {
	for some := range slices.Chunk(keys, scansAtOnce) {
		var scans sync.WaitGroup
		for _, key := range some {
			lo, hi := object.ElementRange(key)
			scans.Go(func() { w.scan(object.Span{Lo: lo, Hi: hi}, rows.MaxDropScan) })
		}
		scans.Wait()
	}
}

// WaitForKeys returns when the rows under some engine keys are in memory.
func (w *Warmer) WaitForKeys(keys [][]byte) {
	if len(keys) > 0 && w.Cold() {
		r := w.Rows()
		r.keys = append(r.keys, keys...)
		w.Wait(r)
	}
}

func (w *Warmer) scan(span object.Span, rowsLeft int) {
	bytes := 0
	_ = w.tiered.Scan(span.Lo, span.Hi, func(key, row []byte) bool { // the step will meet an error again
		more := rowsLeft > 1 && bytes < maxBytes
		rowsLeft, bytes = rowsLeft-1, bytes+len(key)+len(row)
		return more
	})
}

func (w *Warmer) warm(r *Rows) {
	if r.span.Lo != nil {
		w.WaitForSpan(r.span)
	}
	for i, key := range r.keys {
		if w.Tiered() && i+fetchWindow < len(r.keys) {
			w.disk.Fetch(r.keys[i+fetchWindow])
		}
		if waited := w.disk.Warm(key); waited {
			w.left.Store(coolAfter)
		}
	}
}

// Rows lists the rows that an operation will read by their keys.
type Rows struct {
	warmer *Warmer
	tiered bool
	keys   [][]byte // into bytes
	bytes  []byte
	heads  []headLoad  // until Fetch
	ranges []KeyRanges // that addRefs has not added. A node without a tier has none
	span   object.Span // that a message will scan

	rehearses bool       // the message reads rows that it does not name
	op        request.Op // of a Forward

	begun   bool // Fetch was called
	strings bool // keys may have detached strings
	ordered bool // the rows are those of a message, so orders is filled
	orders  []orderKey
}

// Add adds the row of a key, or with a sub the row of an element.
func (r *Rows) Add(slot object.Slot, ref object.KeyRef, sub []byte) { r.add("", slot, ref, sub) }

// AddKeyRow adds the row of a key, or only its head if that suffices.
func (r *Rows) AddKeyRow(slot object.Slot, ref object.KeyRef, headSuffices bool) {
	r.add(r.warmer.Prefix(headSuffices), slot, ref, nil)
}

// Prefix returns what precedes the engine key of a key row when it is read ahead.
func (w *Warmer) Prefix(headSuffices bool) string {
	if headSuffices && !w.Tiered() {
		return object.HeadPrefix
	}
	return ""
}

func (r *Rows) add(prefix string, slot object.Slot, ref object.KeyRef, sub []byte) {
	r.keepOrder(ref)
	start := len(r.bytes)
	if len(r.keys) < maxRows && start+len(ref.Name)+len(sub) <= maxBytes && slot < object.SlotCount {
		r.bytes = object.AppendRowKey(append(r.bytes, prefix...), r.warmer.secret, slot, ref, sub)
		r.keys = append(r.keys, r.bytes[start:])
	}
}

// KeyRanges is the read set of one key that HasRanges.
type KeyRanges struct {
	Slot  object.Slot
	Reads object.ReadSet
}

// addRefs adds the elements of a key, as object.AppendRef encodes them.
func (r *Rows) addRefs(slot object.Slot, ref object.KeyRef, encoded []byte) {
	refs, err := object.DecodeRefs(nil, 0, encoded)
	if err != nil {
		return // the step meets the error again
	}
	for _, e := range refs {
		if len(e.Sub) > 0 {
			r.Add(slot, ref, e.Sub)
		}
	}
	if r.tiered && HasRanges(refs) {
		r.ranges = append(r.ranges, KeyRanges{slot, object.ReadSet{Keys: []object.KeyRef{ref}, Elements: refs}})
	}
}

// AddKey adds a row by its engine key, which must stay valid until Wait returns.
func (r *Rows) AddKey(key []byte) { r.keys = append(r.keys, key) }

// headLoad is a key row whose step may load only its head.
type headLoad struct {
	index  int // in Rows.keys
	clears object.Stamp
}

// SkipHead lets Fetch drop the only row from position first on, if the step will load its head instead. clears is the step's
// rows.Scratch.Clears. SkipHead does not ask the store.
func (r *Rows) SkipHead(first int, clears object.Stamp) {
	if r.tiered && len(r.keys) == first+1 && clears.HLC != 0 {
		r.heads = append(r.heads, headLoad{first, clears})
	}
}

func (r *Rows) dropHeads() {
	for _, h := range slices.Backward(r.heads) {
		head, packBytes := r.warmer.disk.PackedHead(r.keys[h.index])
		k := object.KeyState{Row: head}
		k.Look(object.HLCOf(head.Expiry.At + 1)) // a stamp that covers the expiry comes from a clock that has passed it
		if packBytes > 0 && rows.HeadSuffices(&k, h.clears) {
			r.keys = slices.Delete(r.keys, h.index, h.index+1)
		}
	}
	r.heads = r.heads[:0]
}

// pending reports whether anything is left to wait for.
func (r *Rows) pending() bool { return len(r.keys) > 0 || r.span.Lo != nil || r.rehearses }

// AddOp adds the rows that an operation names, and the keys that a script declares.
func (r *Rows) AddOp(op request.Op, slotOf func(object.KeyRef) object.Slot) {
	reads := op.Reads()
	for _, ref := range reads.Keys {
		slot := slotOf(ref)
		if reads.OnlyOverwrites() && r.warmer.LeavesUnread(slot, ref.Name) {
			r.keepOrder(ref)
			continue
		}
		r.AddKeyRow(slot, ref, reads.HeadsSuffice())
		if reads.Strings && r.strings {
			r.Add(slot, ref, object.StringOf(0).Sub)
		} else if !reads.NeedsNoStrings() {
			r.addShortString(slotOf(ref), ref)
		}
	}
	for _, e := range reads.Elements {
		switch ref := reads.Keys[e.Key]; {
		case len(e.Sub) > 0:
			r.Add(slotOf(ref), ref, e.Sub)
		case r.tiered && r.strings && e.InView: // RENAME and DUMP take a key of any type
			r.Add(slotOf(ref), ref, object.StringOf(0).Sub)
		}
	}
	if script := op.Needs().Guess; script != nil {
		for _, ref := range script.Likely() {
			r.Add(slotOf(ref), ref, nil)
			r.addShortString(slotOf(ref), ref)
		}
	}
}

// addShortString adds the string that package rows loads with a key row in case of doubt. After a renewal, it lies in another table.
func (r *Rows) addShortString(slot object.Slot, ref object.KeyRef) {
	if r.strings {
		r.Add(slot, ref, []byte(object.ShortStringSub))
	}
}

// NeedsRehearsal reports whether an operation may read rows that it does not name.
func NeedsRehearsal(op request.Op) bool { return dynamo.Searches(op) || HasRanges(op.Reads().Elements) }

// HasRanges reports whether any reference stands for elements that it does not name.
func HasRanges(refs []object.ElementRef) bool {
	return slices.ContainsFunc(refs, func(e object.ElementRef) bool { return len(e.Sub) == 0 && !e.Count })
}
