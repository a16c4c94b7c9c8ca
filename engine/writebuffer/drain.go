package writebuffer

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// drainSlots is the most slots that are drained in one step. Other scans wait for that step.
	drainSlots = 64
	// pacedSlots is the size of the steps of a longer drain, which yields to commands after each step.
	pacedSlots = 8
	// drainBytes is about how large the batches are: other writes run in between.
	drainBytes = 256 << 10
)

// NewIter returns an iterator that sees all rows within its bounds as they are now, buffered or not.
func (w *Buffer) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	lo, hi := o.LowerBound, o.UpperBound
	if layout.MeetsRegisters(lo, hi) {
		if err := errors.Join(w.MoveRegisters(), w.ShowRegisters()); err != nil {
			return nil, err
		}
	}
	first, last, some := layout.Chains(lo, hi)
	if !some {
		return w.DB.NewIter(o)
	}
	var it *pebble.Iterator
	err := w.WhileDrained(first, last, func() (err error) {
		it, err = w.DB.NewIter(o)
		return err
	})
	if errors.Is(err, logfs.ErrNoFiles) {
		return w.overlay(first, last, o)
	}
	return it, err
}

// overlay replaces NewIter while Pebble takes no rows, because no files can be created. It lays the buffered rows over those of Pebble.
func (w *Buffer) overlay(first, last int, o *pebble.IterOptions) (*pebble.Iterator, error) {
	defer w.sorters.unlock(w.sorters.lockChains(first, last))
	chains := w.take(first, last, allRows)
	d := w.newDrainer(first)
	d.b, d.keeps = w.DB.NewIndexedBatch(), true
	d.sortAll(chains)
	d.end()
	w.restore(chains)
	if d.err != nil {
		return nil, d.err
	}
	return d.b.NewIter(o) // which needs the batch: it is not closed, and left to the garbage collector
}

// WhileDrained calls look while Pebble has all rows of the chains first to last. No range of them is removed meanwhile.
func (w *Buffer) WhileDrained(first, last int, look func() error) error {
	if last-first >= drainSlots {
		if err := w.drainSlowly(first, last, allRows); err != nil {
			return err
		}
	}
	return w.WhileDrainedAtOnce(first, last, look)
}

// WhileDrainedAtOnce is WhileDrained without turns for other work, for a caller that holds up all commands.
func (w *Buffer) WhileDrainedAtOnce(first, last int, look func() error) error {
	defer w.sorters.unlock(w.sorters.lockChains(first, last))
	if err := w.drain(first, last, allRows); err != nil {
		return err
	}
	return look()
}

// Drain gives Pebble the rows of the chains first to last.
func (w *Buffer) Drain(first, last int) error { return w.drainSlowly(first, last, allRows) }

// drainSlowly drains a few slots at a time, so that others have their turn. Each sorter of a part gets a goroutine.
func (w *Buffer) drainSlowly(first, last int, which drained) error {
	errs := make([]error, w.sorters.perPart)
	stdx.Parallel(len(errs), func(i int) {
		p := w.Worker(which == allRows)
		for at := first + i*pacedSlots; at <= last && errs[i] == nil; at += len(errs) * pacedSlots {
			errs[i] = w.lockAndDrain(at, min(last, at+pacedSlots-1), which)
			p.Yield()
		}
	})
	return cmp.Or(errs...)
}

func (w *Buffer) lockAndDrain(first, last int, which drained) error {
	defer w.sorters.unlock(w.sorters.lockChains(first, last))
	return w.drain(first, last, which)
}

// RunSort drains each slot that collects many rows, until the store stops.
func (w *Buffer) RunSort() {
	for {
		select {
		case <-w.Stop:
			return
		case <-w.Latch.Failed():
			return
		case slot := <-w.long:
			_ = w.lockAndDrain(slot, slot, allRows) // an error comes again when the generation is to be brought into tables
		}
	}
}

// drain gives Pebble the rows of slots first to last, as they were at one instant. In the order of
// their keys a row costs the memtable a fraction of what it costs alone. REQUIRES: their sorters are held.
func (w *Buffer) drain(first, last int, which drained) error {
	chains := w.take(first, last, which)
	if len(chains) == 0 {
		return nil
	}
	d := w.newDrainer(first)
	done := d.sortAll(chains)
	d.apply()
	d.end()
	if d.err == nil {
		return nil
	}
	w.restore(chains[done:]) // some of these rows are in Pebble and will come again
	return fmt.Errorf("engine: sort rows: %w", d.err)
}

// drained says which rows of a slot are sorted.
type drained bool

const (
	allRows    drained = false // for a reader
	sealedRows drained = true  // those of generations that take no more writes
)

// take takes the chains of slots first to last out, of each slot the latest first. REQUIRES: their sorters are held.
func (w *Buffer) take(first, last int, which drained) []generationChain {
	own, parts := w.sorters.of(first), w.parts.spanning(first, last)
	clear(own.chains)
	own.chains = own.chains[:0]
	w.parts.lock(parts)
	defer w.parts.unlock(parts)
	for slot := first; slot <= last; slot++ {
		t := w.parts.stripe(slot)
		for i := len(t.gens) - 1; i >= 0; i-- {
			rows := t.gens[i].rows
			if which == sealedRows && rows == t.open {
				continue
			}
			if c := rows.Take(slot % layout.StripeSlots); !c.Empty() {
				own.chains = append(own.chains, generationChain{c, slot, t.gens[i:]})
				t.read = t.read || which == allRows
			}
		}
	}
	return own.chains
}

// restore undoes take.
func (w *Buffer) restore(chains []generationChain) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for _, c := range chains {
		c.gens[0].rows.Restore(c.slot%layout.StripeSlots, c.records)
	}
}

// generationChain is the records that one generation has of one chain.
type generationChain struct {
	records rowbuffer.Chain
	slot    int
	gens    []generation // its own and the later ones. One that begins meanwhile has no removals, since a sorter is held
}

// hides reports whether the range of a key was removed after its record was written.
func (c *generationChain) hides(key []byte, at uint32) bool {
	for i := range c.gens {
		if c.gens[i].rows.Hides(key, at) {
			return true
		}
		at = 0
	}
	return false
}

// drainer sorts the rows of one slot after the other.
type drainer struct {
	w     *Buffer
	own   *sorter      // lends the memory
	rows  []drainedRow // the last write of a key before the earlier ones
	order []sortedRow
	b     *pebble.Batch // nil: none
	keeps bool          // Pebble does not get b
	size  int           // of the next batch
	err   error
}

type drainedRow struct {
	key, row []byte
}

// newDrainer uses the memory of a chain's sorter, which must be held.
func (w *Buffer) newDrainer(chain int) *drainer {
	own := w.sorters.of(chain)
	return &drainer{w: w, own: own, rows: own.rows, order: own.order}
}

// end gives the memory for rows back.
func (d *drainer) end() { d.own.rows, d.own.order = d.rows[:0], d.order }

// The records of a chain are scattered, and each names the next. So several chains are walked in step before their turn: the processor then
// waits for the memory of all at once.
const (
	chainsAhead  = 8
	recordsAhead = 128 // of each: more would not stay in its cache
)

func prefetchChains(chains []generationChain) {
	var ahead [chainsAhead]rowbuffer.Chain
	for i := range min(len(chains), chainsAhead) {
		ahead[i] = chains[i].records
	}
	for step, more := 0, len(chains) > 1; more && step < recordsAhead; step++ {
		more = false
		for i := range ahead {
			if c := &ahead[i]; !c.Empty() {
				c.Next()
				more = true
			}
		}
	}
}

// sortAll adds the rows of all chains, slot by slot. It returns how many chains Pebble has for sure.
func (d *drainer) sortAll(chains []generationChain) (done int) {
	for i, c := range chains {
		if d.err != nil {
			break
		}
		if i%chainsAhead == 0 {
			prefetchChains(chains[i:])
		}
		d.add(c)
		if i+1 == len(chains) || chains[i+1].slot != c.slot {
			if d.slot(); (d.b == nil || d.b.Empty()) && d.err == nil {
				done = i + 1
			}
		}
	}
	return done
}

// add adds the rows of a chain, except the hidden ones. Then all earlier writes of their keys are, too.
func (d *drainer) add(c generationChain) {
	for !c.records.Empty() && d.err == nil {
		var r drainedRow
		entry, at := c.records.Next()
		if r.key, r.row, d.err = rowbuffer.ParseEntry(entry); d.err == nil && !c.hides(r.key, at) {
			if len(d.rows) == cap(d.rows) { // append grows a long slice by only a quarter
				d.rows = slices.Grow(d.rows, len(d.rows))
			}
			d.rows = append(d.rows, r)
		}
	}
}

// slot adds the last write of each key to the batch.
func (d *drainer) slot() {
	d.sort()
	for _, o := range d.order {
		if d.b == nil {
			d.b = d.w.DB.NewBatchWithSize(d.size)
			d.err = errors.Join(d.err, MarkUnlogged(d.b)) // the log has these rows as entries
		}
		r := &d.rows[o.row]
		if r.row == nil {
			d.err = errors.Join(d.err, d.delete(r.key))
		} else {
			d.err = errors.Join(d.err, d.b.Set(r.key, r.row, nil))
		}
		if d.b.Len() >= drainBytes && !d.keeps {
			d.apply()
		}
	}
	d.rows = d.rows[:0]
}

// sortedRow stands for a row while a slot is sorted: most rows of a slot differ in begins.
type sortedRow struct {
	begins uint64 // eight bytes of the key behind the slot, zeros where it is shorter
	row    uint32 // in rows
}

// sort puts the last write of each key into order.
func (d *drainer) sort() {
	d.order = slices.Grow(d.order[:0], len(d.rows))
	for i := range d.rows {
		var b [8]byte
		if key := d.rows[i].key; object.IsSide(key) {
			copy(b[:], key[1:]) // the chain has several slots
		} else if len(key) > 3 {
			copy(b[:], key[3:])
		}
		d.order = append(d.order, sortedRow{binary.BigEndian.Uint64(b[:]), uint32(i)})
	}
	slices.SortFunc(d.order, func(a, b sortedRow) int {
		if a.begins != b.begins {
			return cmp.Compare(a.begins, b.begins)
		}
		if c := bytes.Compare(d.rows[a.row].key, d.rows[b.row].key); c != 0 {
			return c
		}
		return cmp.Compare(a.row, b.row)
	})
	d.order = slices.CompactFunc(d.order, func(a, b sortedRow) bool {
		return a.begins == b.begins && bytes.Equal(d.rows[a.row].key, d.rows[b.row].key)
	})
}

// apply gives Pebble the batch, if there is one.
func (d *drainer) apply() {
	b := d.b
	if b == nil {
		return
	}
	d.b = nil
	many := b.Len() >= drainBytes
	if d.err == nil {
		d.err = d.w.Logs.CanCreate() // the batch may need a new log, which Pebble would wait for with all writes locked
	}
	if d.err == nil {
		d.err = d.w.ApplyBatch(b)
	}
	d.err = errors.Join(d.err, d.w.recycleBatch(b))
	if many {
		d.size = drainBytes + drainBytes/4
		runtime.Gosched()
	}
}

// delete adds a deletion to the batch. With a tier, the deletion of a data row claims to free nothing. Pebble would otherwise rewrite
// a remote level as soon as a tenth of it is dead.
func (d *drainer) delete(key []byte) error {
	if d.w.Tiered && !object.IsSide(key) {
		return d.b.DeleteSized(key, 0, nil)
	}
	return d.b.Delete(key, nil)
}

// mostSorters is how many goroutines can sort the rows of one part. The sorters of all parts must fit into a bitSet.
const mostSorters = 4

// sorter is the mutex that a drain of some chains holds, with the memory for sorting them.
type sorter struct {
	mu     sync.Mutex
	chains []generationChain
	rows   []drainedRow
	order  []sortedRow
}

// sorters divides the chains of each part among a few sorters, pacedSlots at a time. Their mutexes come before those of the parts, and
// before all locks of Pebble.
//
//   - A chain's sorter is held while its rows go to Pebble, and while Pebble is asked for them in order.
//   - All sorters of a part are held while it loses a range, a generation, or the pieces of a long row.
type sorters struct {
	parts   partList
	perPart int
	all     []sorter
}

func newSorters(parts partList) sorters {
	perPart := min(len(parts), mostSorters)
	return sorters{parts, perPart, make([]sorter, len(parts)*perPart)}
}

func (s *sorters) number(chain int) int {
	return s.parts.number(chain)*s.perPart + chain/pacedSlots%s.perPart
}

func (s *sorters) of(chain int) *sorter { return &s.all[s.number(chain)] }

// lockChains locks the sorters of the chains first to last, and returns them for unlock.
func (s *sorters) lockChains(first, last int) (set bitSet) {
	for chain := first - first%pacedSlots; chain <= last; chain += pacedSlots {
		set |= 1 << s.number(chain)
	}
	return s.lock(set)
}

// lockParts locks all sorters of some parts, and returns them for unlock.
func (s *sorters) lockParts(parts bitSet) (set bitSet) {
	for n := range parts.all {
		set |= (1<<s.perPart - 1) << (n * s.perPart)
	}
	return s.lock(set)
}

func (s *sorters) lock(set bitSet) bitSet {
	for n := range set.all {
		s.all[n].mu.Lock()
	}
	return set
}

func (s *sorters) unlock(set bitSet) {
	for n := range set.all {
		s.all[n].mu.Unlock()
	}
}

// LockSorters keeps scans and drains out of the parts that some writes change, and returns the argument for UnlockSorters.
// Call AwaitRoom first, because a flush needs the sorters too.
func (w *Buffer) LockSorters(ws []object.Write) uint32 {
	return uint32(w.sorters.lockParts(w.parts.changedBy(ws)))
}

// UnlockSorters undoes LockSorters.
func (w *Buffer) UnlockSorters(held uint32) { w.sorters.unlock(bitSet(held)) }

// CanDrain reports whether the sorter of a chain is free now. Tests use it to see that a write does not hold the sorter.
func (w *Buffer) CanDrain(chain int) bool {
	mu := &w.sorters.of(chain).mu
	free := mu.TryLock()
	if free {
		mu.Unlock()
	}
	return free
}
