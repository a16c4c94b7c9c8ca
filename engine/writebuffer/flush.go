package writebuffer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
)

const (
	// MostRemovals limits how many removed ranges a read has to check. At half as many the stripe is flushed.
	MostRemovals = 256
	// MostKept is how many logs may begin before a stripe is flushed, however little it has.
	MostKept = 2 * layout.Stripes
	// IdleTicks is the number of sync intervals with no writes, or few writes, after which a store counts as idle.
	IdleTicks = 3
	// mostKeptIdle replaces MostKept in an idle store, which thus frees the disk space of its logs.
	mostKeptIdle = 3
	// nearlyIdleBytes is how much a nearly idle store writes in a sync interval at most. Background work alone writes less.
	nearlyIdleBytes = 16 << 10
	// A nearly idle store flushes a stripe whose logs exceed one part in nearlyIdleShare of the buffer's size. That shortens a replay.
	nearlyIdleShare = 8
)

// Flush brings the present rows of some stripes and all registers into tables, and forgets them. The caller can then release the logs
// before FirstNeeded. REQUIRES: no other Flush runs.
func (w *Buffer) Flush(set layout.StripeSet) error {
	w.seal(set)
	for n := range set.All {
		if err := w.drainSlowly(n*layout.StripeSlots, (n+1)*layout.StripeSlots-1, sealedRows); err != nil {
			return err
		}
	}
	if err := w.drainRegisters(); err != nil {
		return err
	}
	if err := w.FlushMemTable(nil); err != nil {
		return err
	}
	w.Flushed()
	w.forget(set)
	return nil
}

var errFlushAbandoned = errors.New("engine: the flush was abandoned")

// FlushMemTable returns when the memtable is in tables. Pebble repeats a failed flush for ever, so the wait also ends when giveUp receives.
func (w *Buffer) FlushMemTable(giveUp <-chan struct{}) error {
	if err := w.Logs.CanCreate(); err != nil {
		return err
	}
	flushed, err := w.DB.AsyncFlush()
	if err != nil {
		return fmt.Errorf("engine: flush: %w", err)
	}
	select {
	case <-flushed:
		return nil
	case <-giveUp:
		return errFlushAbandoned
	case <-w.Stop:
		return ErrClosed
	case <-w.Latch.Failed():
		return w.Latch.Err()
	}
}

// seal lets later writes to some stripes begin new generations, before the memtable is flushed.
func (w *Buffer) seal(set layout.StripeSet) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n, t := range w.parts.allStripes {
		if set.Has(n) {
			t.open, t.read = nil, false
		}
	}
}

// forget drops the sealed generations of some stripes.
func (w *Buffer) forget(set layout.StripeSet) {
	for i := range w.parts {
		p, sorters := &w.parts[i], w.sorters.lockParts(1<<i)
		p.mu.Lock()
		for n := range set.All {
			p.forgetLocked(n)
		}
		p.mu.Unlock()
		w.sorters.unlock(sorters)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.Stall.End()
	w.room.Broadcast()
}

// WakeFlusher asks the store, through FlushWanted, to check which stripes are due.
func (w *Buffer) WakeFlusher() {
	select {
	case w.FlushWanted <- struct{}{}:
	default:
	}
}

// Due returns the stripes that should be flushed now.
func (w *Buffer) Due() layout.StripeSet {
	return cmp.Or(w.due(w.Logs.Age(), w.idle.ticks.Load() >= IdleTicks), w.dueIfNearlyIdle(w.Logs.Age()))
}

// BytesIn returns how many bytes of records some stripes have.
func (w *Buffer) BytesIn(set layout.StripeSet) (bytes int64) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n, t := range w.parts.allStripes {
		for i := 0; i < len(t.gens) && set.Has(n); i++ {
			bytes += int64(t.gens[i].rows.Size())
		}
	}
	return bytes
}

// stripeLoad is what decides when a stripe is flushed.
type stripeLoad struct {
	stripe, bytes int
	read          bool
	overdue       bool // it has many removals, or keeps much of the log, which a start has to read
}

// due is Due by the size and age of the stripes.
func (w *Buffer) due(now logfs.Age, idle bool) layout.StripeSet {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	var loads [layout.Stripes]stripeLoad
	for n, t := range w.parts.allStripes {
		l := &loads[n]
		l.stripe, l.read, l.overdue = n, l.read || t.read, l.overdue || t.removals.Load() >= MostRemovals/2
		for _, g := range t.gens {
			if idle && now.Files-g.began.Files > mostKeptIdle {
				return 1 << n // alone, which touches little of a memtable
			}
			l.bytes += g.rows.Size()
			l.overdue = l.overdue || now.Files-g.began.Files > MostKept || now.Bytes-g.began.Bytes > int64(w.size)*5/2
		}
	}
	return chooseStripes(loads[:], w.size)
}

// chooseStripes takes the overdue stripes. Without any, it takes the fullest stripe once the free room would just last for its flush.
// It adds the stripes that were read while they fit into a memtable, because the flush makes a table of them in any case.
func chooseStripes(loads []stripeLoad, size int) (set layout.StripeSet) {
	slices.SortFunc(loads, func(a, b stripeLoad) int { return cmp.Compare(b.bytes, a.bytes) })
	overdue := slices.ContainsFunc(loads, func(l stripeLoad) bool { return l.overdue })
	used, chosen := 0, 0
	for i, l := range loads {
		used += l.bytes
		if i == 0 && !overdue || (l.overdue || l.read) && chosen < size*2/5 {
			set |= 1 << l.stripe
			chosen += l.bytes
		}
	}
	if !overdue && size-used > max(chosen*3/2, size/4) {
		return 0
	}
	return set
}

// dueIfNearlyIdle returns one stripe that keeps long logs, or none.
func (w *Buffer) dueIfNearlyIdle(now logfs.Age) layout.StripeSet {
	if w.nearlyIdle.ticks.Load() < IdleTicks {
		return 0
	}
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n, t := range w.parts.allStripes {
		if len(t.gens) > 0 && now.Bytes-t.gens[0].began.Bytes > int64(w.size/nearlyIdleShare) {
			return 1 << n
		}
	}
	return 0
}

// Tick ends a sync interval. batches and bytes count the store's writes since its start. One goroutine calls it.
func (w *Buffer) Tick(batches, bytes int64) {
	w.idle.tick(batches, 0)
	w.nearlyIdle.tick(bytes, nearlyIdleBytes)
}

// Busy reports whether the last sync interval had a write.
func (w *Buffer) Busy() bool { return w.idle.ticks.Load() == 0 }

// idleTimer counts the sync intervals in a row in which a counter has hardly grown.
type idleTimer struct {
	written int64        // at the last tick
	ticks   atomic.Int32 // up to IdleTicks
}

// tick ends a sync interval. The interval counts if written has grown by no more than most.
func (l *idleTimer) tick(written, most int64) {
	if written-l.written > most {
		l.ticks.Store(0)
	} else if l.ticks.Load() < IdleTicks {
		l.ticks.Add(1)
	}
	l.written = written
}

// slotSet has a bit for each slot in which rows of keys or elements were written or removed.
type slotSet [object.SlotCount / 64]uint64

func (s *slotSet) add(key []byte) {
	if layout.IsKeyOrElement(key) {
		slot := layout.DataSlot(key)
		s[slot/64] |= 1 << (slot % 64)
	}
}

func (s *slotSet) addRange(lo, hi []byte) {
	var room [3]byte
	start := func(slot int) []byte { return object.AppendSlotKey(room[:0], uint16(slot)) }
	slot := sort.Search(object.SlotCount, func(slot int) bool { return bytes.Compare(lo, start(slot+1)) < 0 })
	for ; slot < object.SlotCount && bytes.Compare(start(slot), hi) < 0; slot++ {
		s[slot/64] |= 1 << (slot % 64)
	}
}

// Wrote reports whether the buffer or its logs may have a write to a slot of a span of data rows.
func (w *Buffer) Wrote(span object.Span) bool {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for slot := layout.DataSlot(span.Lo); slot <= layout.DataSlot(span.Hi); slot++ {
		if w.written[slot/64]&(1<<(slot%64)) != 0 {
			return true
		}
	}
	return false
}

// SetWritten makes Wrote true or false for all slots. After false, the caller must flush until no log has an earlier write, or call SetWritten(true).
func (w *Buffer) SetWritten(written bool) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	w.written = slotSet{}
	if written {
		w.written.addRange([]byte{0}, []byte{0xff})
	}
}
