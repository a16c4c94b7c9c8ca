package engine

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// Scan calls fn for the rows in [lo, hi) in ascending order, as they were when it began. key and row are valid only during
// fn; false ends the scan. A damaged row ends it with a QuarantinedError: a caller that can do without goes on
// behind the error's Key.
func (s *Store) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.scan(s.iterate, scanMode{}, lo, hi, fn)
}

// ScanBack is Scan in descending order.
func (s *Store) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.scan(s.iterate, scanMode{back: true}, lo, hi, fn)
}

// rowAt returns the row that an iterator is at, a long one put together, after a look at its checksum.
func rowAt(it *pebble.Iterator) ([]byte, error) {
	row, err := it.ValueAndErr()
	if err != nil || !layout.HasRowCodec(it.Key()) {
		return row, err
	}
	if p, long := layout.ParseStub(row); long {
		if row, err = appendPieces(nil, it, &p); err != nil {
			return nil, err
		}
	}
	return row, object.CheckRow(row)
}

// scanMode says how a scan moves and reads.
type scanMode struct {
	back bool
	read func(*pebble.Iterator) ([]byte, error) // nil: rowAt
}

// opener returns an iterator over [lo, hi) of the store as it is, or of a snapshot.
type opener func(lo, hi []byte) (*pebble.Iterator, error)

// firstSpan returns what the first of some spans, in the order of a scan, has in common with its range.
func firstSpan(spans *[]object.Span, back bool, in object.Span) (first object.Span, some bool) {
	if spans == nil {
		return first, false
	}
	for _, s := range *spans {
		if part, ok := s.Clip(in); ok && (back || !some) {
			first, some = part, true
		}
	}
	return first, some
}

// scan is scanPresent, except that a lost span is a row that cannot be read.
func (s *Store) scan(open opener, mode scanMode, lo, hi []byte, fn func(key, row []byte) bool) error {
	lost := s.damage.LostList()
	openUnchanged := func(lo, hi []byte) (*pebble.Iterator, error) {
		it, err := open(lo, hi)
		if err == nil && s.damage.LostList() != lost { // rows may have been removed since
			return nil, errors.Join(s.damage.Quarantine(lo, damage.ErrLost), it.Close())
		}
		return it, err
	}
	gap, some := firstSpan(lost, mode.back, object.Span{Lo: lo, Hi: hi})
	switch {
	case !some:
		return s.scanPresent(openUnchanged, mode, lo, hi, fn)
	case mode.back:
		lo = gap.Hi
	default:
		hi = gap.Lo
	}
	if bytes.Compare(lo, hi) < 0 {
		more := true
		err := s.scanPresent(openUnchanged, mode, lo, hi, func(key, row []byte) bool {
			more = fn(key, row)
			return more
		})
		if err != nil || !more {
			return err
		}
	}
	return s.damage.Quarantine(gap.Lo, damage.ErrLost)
}

// scanPresent calls fn for the stored rows, until fn returns false or a row cannot be read.
func (s *Store) scanPresent(open opener, mode scanMode, lo, hi []byte, fn func(key, row []byte) bool) error {
	if s.closed.Load() {
		return ErrClosed
	}
	it, err := open(lo, hi)
	if err != nil {
		return s.damage.ReadError(lo, err)
	}
	first, next := it.First, it.Next
	if mode.back {
		first, next = it.Last, it.Prev
	}
	read := mode.read
	if read == nil {
		read = rowAt
	}
	var damaged error
	for ok := first(); ok; ok = next() {
		key := it.Key()
		row, err := read(it)
		if err != nil {
			damaged = s.damage.ReadError(key, err)
			break
		}
		if !fn(key, row) {
			break
		}
	}
	if err := it.Close(); err != nil {
		return errors.Join(s.damage.ReadError(nil, err), damaged)
	}
	return damaged
}

// scanRow appends a row that only a scan can find; nil for none.
func (s *Store) scanRow(dst, key []byte) (row []byte, err error) {
	end := append(bytes.Clone(key), 0)
	err = s.scanPresent(s.iterate, scanMode{}, end[:len(key):len(key)], end, func(_, found []byte) bool {
		row = append(dst, found...)
		return false
	})
	return row, err
}

// iterate returns an iterator over [lo, hi) that sees all rows as they are now.
func (s *Store) iterate(lo, hi []byte) (*pebble.Iterator, error) {
	return s.buffer.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi, PointKeyFilters: s.tiering.blockFilters(lo, hi)})
}
