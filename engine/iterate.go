package engine

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
)

// iterate returns an iterator over [lo, hi) that sees all rows as they are now.
func (s *Store) iterate(lo, hi []byte) (*pebble.Iterator, error) {
	o := &pebble.IterOptions{LowerBound: lo, UpperBound: hi, PointKeyFilters: s.tiering.blockFilters(lo, hi)}
	if layout.MeetsRegisters(lo, hi) {
		if err := errors.Join(s.registers.move(), s.registers.show()); err != nil {
			return nil, err
		}
	}
	first, last, some := layout.Chains(lo, hi)
	if !some {
		return s.db.NewIter(o)
	}
	var it *pebble.Iterator
	err := s.ordered(first, last, func() (err error) {
		it, err = s.db.NewIter(o)
		return err
	})
	if errors.Is(err, ErrNoFiles) {
		return s.overlay(first, last, o)
	}
	return it, err
}

// overlay is iterate while Pebble takes no rows since no files can be created. It lays those of the buffer over what Pebble has.
func (s *Store) overlay(first, last int, o *pebble.IterOptions) (*pebble.Iterator, error) {
	defer s.buffer.sorters.unlock(s.buffer.sorters.lockChains(first, last))
	chains := s.buffer.take(first, last, allRows)
	d := s.newDrainer(first)
	d.b, d.keeps = s.db.NewIndexedBatch(), true
	d.sortAll(chains)
	d.end()
	s.buffer.restore(chains)
	if d.err != nil {
		return nil, d.err
	}
	return d.b.NewIter(o) // which needs the batch: it is not closed, and left to the collector of garbage
}
