package engine

import (
	"cmp"
	"fmt"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/internal/stdx/parallel"
)

const (
	// drainSlots is how many slots are drained in one go: others wait so long for an iterator.
	drainSlots = 64
	// pacedSlots is the same where there are more: a pacer should be asked often.
	pacedSlots = 8
	// drainBytes is about how large the batches are: other writes run in between.
	drainBytes = 256 << 10
)

// drain gives Pebble the rows of slots first to last, as they were at one instant. In the order of
// their keys a row costs the memtable a fraction of what it costs alone. REQUIRES: their sorters are held.
func (s *Store) drain(first, last int, which drained) error {
	chains := s.buffer.take(first, last, which)
	if len(chains) == 0 {
		return nil
	}
	d := s.newDrainer(first)
	done := d.sortAll(chains)
	d.apply()
	d.end()
	if d.err == nil {
		return nil
	}
	s.buffer.restore(chains[done:]) // some of these rows are in Pebble and will come again
	return fmt.Errorf("engine: sort rows: %w", d.err)
}

// drained says which rows of a slot are sorted.
type drained bool

const (
	allRows    drained = false // for a reader
	sealedRows drained = true  // those of generations that take no more writes
)

// take takes the chains of slots first to last out, of each slot the latest first. REQUIRES: their sorters are held.
func (w *writeBuffer) take(first, last int, which drained) []chain {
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
				own.chains = append(own.chains, chain{c, slot, t.gens[i:]})
				t.read = t.read || which == allRows
			}
		}
	}
	return own.chains
}

// restore undoes take.
func (w *writeBuffer) restore(chains []chain) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for _, c := range chains {
		c.gens[0].rows.Restore(c.slot%layout.StripeSlots, c.records)
	}
}

// chain is what a generation had of a slot.
type chain struct {
	records rowbuffer.Chain
	slot    int
	gens    []generation // its own and the later ones. One that begins meanwhile has no removals, since a sorter is held
}

// hides reports whether the range of a key was removed after its record was written.
func (c *chain) hides(key []byte, at uint32) bool {
	for i := range c.gens {
		if c.gens[i].rows.Hides(key, at) {
			return true
		}
		at = 0
	}
	return false
}

// ordered calls look while Pebble has all rows of slots first to last.
func (s *Store) ordered(first, last int, look func() error) error {
	if last-first >= drainSlots {
		if err := s.drainSlowly(first, last, allRows); err != nil {
			return err
		}
	}
	defer s.buffer.sorters.unlock(s.buffer.sorters.lockChains(first, last))
	if err := s.drain(first, last, allRows); err != nil {
		return err
	}
	return look()
}

// drainSlowly drains a few slots at a time, so that others have their turn. Each sorter of a part gets a goroutine.
func (s *Store) drainSlowly(first, last int, which drained) error {
	errs := make([]error, s.buffer.sorters.perPart)
	parallel.Run(len(errs), func(i int) {
		p := s.pacer.Worker(flushWeight)
		if which == sealedRows { // no reader waits
			p = s.pacer.flusher()
		}
		for at := first + i*pacedSlots; at <= last && errs[i] == nil; at += len(errs) * pacedSlots {
			errs[i] = s.lockAndDrain(at, min(last, at+pacedSlots-1), which)
			p.Yield()
		}
	})
	return cmp.Or(errs...)
}

func (s *Store) lockAndDrain(first, last int, which drained) error {
	defer s.buffer.sorters.unlock(s.buffer.sorters.lockChains(first, last))
	return s.drain(first, last, which)
}

// runSort drains slots that have many rows.
func (s *Store) runSort() {
	for {
		select {
		case <-s.stop:
			return
		case <-s.latch.Failed():
			return
		case slot := <-s.buffer.long:
			_ = s.lockAndDrain(slot, slot, allRows) // an error comes again when the generation is to be brought into tables
		}
	}
}
