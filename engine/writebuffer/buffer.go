package writebuffer

import (
	"errors"
	"fmt"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/pace"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/internal/prefetch"
)

// ErrClosed reports that the store has stopped. Package engine exports it.
var ErrClosed = errors.New("engine: store is closed")

// Env is what a Buffer works with. The store sets it once Pebble is open, before the first write or replay.
type Env struct {
	DB     *pebble.DB
	Logs   *logfs.FS
	Latch  *logfs.Latch
	Stop   <-chan struct{} // closed when the background work must end
	Tiered bool            // the store has a storage tier

	MayWait func() error                       // says why a writer must not wait for a flush now. It must not block
	Worker  func(readerWaits bool) pace.Worker // paces a goroutine that drains many slots
	Flushed func()                             // returns when reads by key see the tables of the last flush
}

// Buffer is the write buffer of a store. Its methods may be called concurrently, unless they say otherwise.
type Buffer struct {
	Env
	FlushWanted chan struct{} // capacity 1: a stripe may be due
	Stall       Stall         // changed under mu: writes have waited since the last flush

	seed maphash.Seed
	size int // bytes of records at which writes wait

	pool    *rowbuffer.Pool
	parts   partList
	sorters sorters

	written slotSet // see Wrote. Each slot's entry is under the mutex of its part

	mu        sync.Mutex
	room      sync.Cond // on mu: a generation is gone, or the answer of MayWait may have changed
	pending   pendingLog
	registers registerBuffer // under mu

	idle, nearlyIdle idleTimer    // without any write, and with few writes
	fixing           atomic.Int32 // see PauseSaves

	long chan int // capacity 1: a slot has many rows
}

// Options are the sizes of a Buffer.
type Options struct {
	Bytes int // of records, at which writes wait
	Parts int // rounded down to 1, 2, 4 or 8
}

// New returns an empty buffer. It must be freed.
func New(o Options) *Buffer {
	w := &Buffer{seed: maphash.MakeSeed(), size: o.Bytes, FlushWanted: make(chan struct{}, 1), long: make(chan int, 1)}
	w.parts = make(partList, 1<<(bits.Len(uint(min(max(o.Parts, 1), layout.DataStripes)))-1))
	w.sorters = newSorters(w.parts)
	w.pool = rowbuffer.NewPool(o.Bytes, layout.DataStripes+(layout.Stripes-layout.DataStripes)*len(w.parts))
	w.room.L = &w.mu
	return w
}

// Write puts writes of buffered rows and of registers into the buffer, where all become visible at once. In the same step it adds their
// entries to the pending log, behind rest: the unbuffered part of the write, or nil. If many is true, the caller should call LogPending.
//
// It waits while the buffer is full, unless holdsSorters is true. A removal of a range needs LockSorters.
func (w *Buffer) Write(rest *pebble.Batch, ws []object.Write, holdsSorters bool) (many bool, err error) {
	parts, entries := w.parts.changedBy(ws), slices.Grow(make([][]byte, 0, 16), len(ws))
	for w.parts.lock(parts); parts != 0 && !holdsSorters && w.isFull(); w.parts.lock(parts) {
		w.parts.unlock(parts)
		if err := w.awaitBuffer(w.isFull); err != nil {
			return false, err
		}
	}
	defer w.parts.unlock(parts)
	used := w.pool.Used()
	for i := range ws {
		if write := &ws[i]; write.End != nil {
			w.removeLocked(write.Key, write.End)
		} else if !layout.IsRegister(write.Key) {
			entries = append(entries, w.addLocked(write))
		}
	}
	if holdsSorters || w.pool.Used() > used {
		w.WakeFlusher()
	}
	if many, err = w.addPending(rest, entries, ws); err != nil {
		return many, fmt.Errorf("%w: %w", object.ErrMayBeStored, err)
	}
	return many, nil
}

// addPending adds one write to the pending log: rest, the entries of its data rows, and the register rows among ws.
func (w *Buffer) addPending(rest *pebble.Batch, entries [][]byte, ws []object.Write) (many bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rest != nil {
		err = w.pending.batchLocked(w.DB).Apply(rest, nil)
	}
	for i := 0; i < len(entries) && err == nil; i++ {
		many, err = w.pending.addLocked(w.DB, entries[i])
	}
	for i := 0; i < len(ws) && err == nil; i++ {
		if write := &ws[i]; write.End == nil && layout.IsRegister(write.Key) {
			many, err = w.addRegisterLocked(write)
		}
	}
	if err == nil && w.registers.bytes > w.size/RegisterShare {
		return true, w.registers.move(&w.pending, w.DB)
	}
	return many, err
}

// removeLocked hides the buffered rows in [lo, hi).
func (w *Buffer) removeLocked(lo, hi []byte) {
	first, last, _ := layout.Chains(lo, hi)
	w.parts.eachStripe(first, last, func(chain int) { w.writableLocked(chain).removeRange(lo, hi) })
	w.written.addRange(lo, hi)
}

// addLocked adds a row, and returns its entry.
func (w *Buffer) addLocked(write *object.Write) []byte {
	w.written.add(write.Key)
	slot := layout.ChainOf(write.Key)
	rows := w.writableLocked(slot).open
	entry := w.addTo(rows, slot, write.Key, write.Row)
	if long, ok := rows.Long(); ok {
		select {
		case w.long <- slot - slot%layout.StripeSlots + long: // for RunSort
		default: // it has more to do
		}
	}
	return entry
}

// addTo adds a row to a generation of its stripe, and returns its entry.
func (w *Buffer) addTo(rows *rowbuffer.Rows, slot int, key, row []byte) []byte {
	if layout.IsSideEntry(key) {
		return rows.AddUnindexed(slot%layout.StripeSlots, key, row)
	}
	return rows.Add(slot%layout.StripeSlots, w.hash(key), key, row)
}

// writableLocked returns the stripe of a chain, with a generation that takes writes.
func (w *Buffer) writableLocked(chain int) *stripe {
	t := w.parts.stripe(chain)
	if t.open == nil {
		w.parts.of(chain).beginLocked(chain/layout.StripeSlots, w.pool, w.Logs.CurrentLog(), w.Logs.Age())
	}
	return t
}

// hash returns the hash of a key for the index of a generation.
func (w *Buffer) hash(key []byte) uint32 { return uint32(maphash.Bytes(w.seed, key)) }

// Get appends the last write of a row to dst. It does not find side entries.
func (w *Buffer) Get(dst, key []byte) ([]byte, rowbuffer.Found) {
	hash := w.hash(key)
	p := w.parts.of(layout.ChainOf(key))
	p.mu.Lock()
	defer p.mu.Unlock()
	row, found := p.findLocked(hash, key)
	if found != rowbuffer.Set {
		return nil, found
	}
	return append(dst, row...), found
}

// Has is Get without the row.
func (w *Buffer) Has(key []byte) rowbuffer.Found {
	hash := w.hash(key)
	p := w.parts.of(layout.ChainOf(key))
	p.mu.Lock()
	defer p.mu.Unlock()
	_, found := p.findLocked(hash, key)
	return found
}

// Unknown clears the bits in which of the keys that Get would answer.
func (w *Buffer) Unknown(keys [][]byte, which uint32) uint32 {
	w.parts.visit(keys, bitSet(which), func(p *part, own bitSet) {
		for i := range own.all {
			if _, found := p.findLocked(w.hash(keys[i]), keys[i]); found != rowbuffer.Unknown {
				which &^= 1 << i
			}
		}
	})
	return which
}

// Prefetch says that Get will soon be called for the keys that have a bit in which.
func (w *Buffer) Prefetch(keys [][]byte, which uint32) {
	w.parts.visit(keys, bitSet(which), func(p *part, own bitSet) {
		for i := range own.all {
			hash := w.hash(keys[i])
			for _, g := range p.stripes[layout.ChainOf(keys[i])/layout.StripeSlots].gens {
				g.rows.Prefetch(hash)
			}
		}
	})
}

func (w *Buffer) isFull() bool { return w.pool.Used() >= w.size }

// refusesRemovals reports whether the buffer lacks room for rows or for removals of ranges.
func (w *Buffer) refusesRemovals() bool {
	for _, t := range w.parts.allStripes {
		if t.removals.Load() >= MostRemovals {
			return true
		}
	}
	return w.isFull()
}

// AwaitRoom waits until the buffer has room for rows and for removals of ranges.
func (w *Buffer) AwaitRoom() error { return w.awaitBuffer(w.refusesRemovals) }

// awaitBuffer waits while full is true. It fails when no flush can make room.
func (w *Buffer) awaitBuffer(full func() bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for full() {
		if err := w.MayWait(); err != nil {
			w.Stall.End()
			return err
		}
		w.Stall.Begin()
		w.WakeFlusher()
		w.room.Wait()
	}
	return nil
}

// WakeWriters makes the writers that wait for room check whether writes are refused by now.
func (w *Buffer) WakeWriters() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.room.Broadcast()
}

// Free gives the memory back.
func (w *Buffer) Free() {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	w.pool.Free()
	for _, t := range w.parts.allStripes {
		t.open, t.gens = nil, nil
	}
	for i := range w.parts {
		clear(w.parts[i].spare[:])
	}
}

// Memory returns how much memory the buffer has outside of the heap.
func (w *Buffer) Memory() int64 { return int64(w.pool.Resident()) }

// Used returns about how many bytes of records there are.
func (w *Buffer) Used() int64 { return int64(w.pool.Used()) }

// Fill returns the share of the buffer that is in use.
func (w *Buffer) Fill() float64 { return float64(w.Used()) / float64(w.size) }

// Size returns the bytes of records at which writes wait.
func (w *Buffer) Size() int { return w.size }

// Stall times one reason for which writes wait. The zero stall is not under way.
type Stall struct{ began atomic.Pointer[time.Time] }

// Begin does nothing if the stall is under way.
func (s *Stall) Begin() { s.began.CompareAndSwap(nil, new(time.Now())) }

// End ends the stall, if it is under way.
func (s *Stall) End() { s.began.Store(nil) }

// Age returns how long the stall has lasted, or 0.
func (s *Stall) Age() time.Duration {
	if began := s.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

// SizeFor returns the size of the buffer for a size of memtables. A flush takes two fifths of the buffer at most, which fit in a memtable.
func SizeFor(memTable int64) int64 { return memTable * 7 / 4 }

// part is the buffered rows of a range of slots, under a mutex of its own. It has whole data stripes, and a piece of each stripe of
// side rows. So a partition's write needs one part. With four parts:
//
//	slots                0 ....................................... 16383
//	data stripes         |  0  |  1  |  2  |  3  |  4  |  5  |  6  |  7  |
//	each side stripe     |           :           :           :           |
//	parts                |     0     |     1     |     2     |     3     |
//
// A stripe goes into tables in all parts at once, so no log or table depends on the number of parts.
type part struct {
	mu      sync.Mutex
	stripes [layout.Stripes]stripe
	spare   [2][]*rowbuffer.Rows // empty, for data stripes and for side stripes, whose indexes stay smaller
	_       [prefetch.Line]byte
}

// findLocked returns the last write of a row. The row is valid while the mutex is held.
func (p *part) findLocked(hash uint32, key []byte) ([]byte, rowbuffer.Found) {
	gens := p.stripes[layout.ChainOf(key)/layout.StripeSlots].gens
	for i := len(gens) - 1; i >= 0; i-- {
		if row, found := gens[i].rows.Find(hash, key); found != rowbuffer.Unknown {
			return row, found
		}
	}
	return nil, rowbuffer.Unknown
}

// beginLocked begins a generation.
func (p *part) beginLocked(stripe int, pool *rowbuffer.Pool, log uint64, now logfs.Age) {
	t, spare := &p.stripes[stripe], &p.spare[stripe/layout.DataStripes]
	if last := len(*spare) - 1; last >= 0 {
		t.open, *spare = (*spare)[last], (*spare)[:last]
	} else {
		t.open = rowbuffer.New(pool)
	}
	t.gens = append(t.gens, generation{t.open, log, now})
}

// forgetLocked drops the sealed generations of a stripe.
func (p *part) forgetLocked(stripe int) {
	t, spare := &p.stripes[stripe], &p.spare[stripe/layout.DataStripes]
	for len(t.gens) > 0 && t.gens[0].rows != t.open {
		rows := t.gens[0].rows
		t.gens = slices.Clone(t.gens[1:])
		t.removals.Add(-int32(rows.Removals()))
		if rows.Reset(); len(*spare) < layout.DataStripes {
			*spare = append(*spare, rows)
		}
	}
}

// stripe is the rows of a stripe in one part.
type stripe struct {
	open *rowbuffer.Rows // of the last generation, if that takes writes
	gens []generation    // oldest first. Dropping some needs all of the part's sorters
	read bool            // the memtable has rows of it, which were sorted for a reader

	removals atomic.Int32 // of ranges, in all generations
}

func (t *stripe) removeRange(lo, hi []byte) {
	t.open.RemoveRange(lo, hi)
	t.removals.Add(1)
}

// generation is the writes of a stripe that go into tables together.
type generation struct {
	rows  *rowbuffer.Rows
	since uint64 // its rows are in this log or in later ones
	began logfs.Age
}

// partList has 1, 2, 4 or 8 parts.
type partList []part

// bitSet has a bit for each of some parts, sorters or keys.
type bitSet uint32

// all yields the members in ascending order, which is the order of locking.
func (set bitSet) all(yield func(int) bool) {
	for ; set != 0 && yield(bits.TrailingZeros32(uint32(set))); set &= set - 1 {
	}
}

// sideChains is how many chains of a side stripe have the slots of one data stripe.
const sideChains = layout.StripeSlots / layout.DataStripes

// number returns the part of a chain. layout.ChainOf returns the chain of a key.
func (ps partList) number(chain int) int {
	if chain >= object.SlotCount {
		chain = chain % layout.StripeSlots * layout.DataStripes
	}
	return chain * len(ps) / object.SlotCount
}

func (ps partList) of(chain int) *part { return &ps[ps.number(chain)] }

// stripe returns the stripe of a chain, in the chain's part.
func (ps partList) stripe(chain int) *stripe {
	return &ps.of(chain).stripes[chain/layout.StripeSlots]
}

// eachStripe calls fn with one chain of each stripe of each part that has some of the chains first to last.
func (ps partList) eachStripe(first, last int, fn func(chain int)) {
	var previous *stripe
	for chain := first; chain <= last; chain += sideChains - chain%sideChains {
		if t := ps.stripe(chain); t != previous {
			previous = t
			fn(chain)
		}
	}
}

// spanning returns the parts of the chains first to last.
func (ps partList) spanning(first, last int) (set bitSet) {
	ps.eachStripe(first, last, func(chain int) { set |= 1 << ps.number(chain) })
	return set
}

// changedBy returns the parts that some writes change.
func (ps partList) changedBy(ws []object.Write) (set bitSet) {
	for i := 0; i < len(ws) && set != ps.every(); i++ {
		if w := &ws[i]; w.End == nil && layout.IsBuffered(w.Key) {
			set |= 1 << ps.number(layout.ChainOf(w.Key))
		} else if first, last, some := layout.Chains(w.Key, w.End); some {
			set |= ps.spanning(first, last)
		}
	}
	return set
}

// visit locks one part after the other, and calls fn with the part's keys among those in which.
func (ps partList) visit(keys [][]byte, which bitSet, fn func(p *part, own bitSet)) {
	var own [layout.DataStripes]bitSet
	for i := range which.all {
		own[ps.number(layout.ChainOf(keys[i]))] |= 1 << i
	}
	for n := range ps {
		if p := &ps[n]; own[n] != 0 {
			p.mu.Lock()
			fn(p, own[n])
			p.mu.Unlock()
		}
	}
}

// allStripes yields each stripe of each part, with the stripe's number.
func (ps partList) allStripes(yield func(int, *stripe) bool) {
	for n := range layout.Stripes {
		for i := range ps {
			if !yield(n, &ps[i].stripes[n]) {
				return
			}
		}
	}
}

func (ps partList) every() bitSet { return 1<<len(ps) - 1 }

func (ps partList) lock(set bitSet) {
	for n := range set.all {
		ps[n].mu.Lock()
	}
}

func (ps partList) unlock(set bitSet) {
	for n := range set.all {
		ps[n].mu.Unlock()
	}
}

func (ps partList) lockAll()   { ps.lock(ps.every()) }
func (ps partList) unlockAll() { ps.unlock(ps.every()) }
