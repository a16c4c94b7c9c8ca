package engine

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
)

// Scan calls fn for the rows in [lo, hi) in ascending order, as they were when it began. key and row are valid only during
// fn; false ends the scan. A row that cannot be read ends it with a QuarantinedError: a caller that can do without goes on
// behind the error's Key.
func (s *Store) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.scanStrictly(s.iterate, false, lo, hi, fn)
}

// ScanBack is Scan in descending order.
func (s *Store) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.scanStrictly(s.iterate, true, lo, hi, fn)
}

func (s *Store) scanStrictly(open opener, back bool, lo, hi []byte, fn func(key, row []byte) bool) error {
	return s.strictly(fn, func(fn func(key, row []byte) bool, bad func([]byte, error) bool) error {
		return s.scan(open, back, lo, hi, fn, bad)
	})
}

// strictly lets a scan end at the first row that cannot be read.
func (s *Store) strictly(fn func(key, row []byte) bool, scan func(fn func(key, row []byte) bool, bad func([]byte, error) bool) error) error {
	var found error
	err := scan(fn, func(key []byte, err error) bool {
		found = s.quarantine(key, err)
		return false
	})
	return errors.Join(err, found)
}

// rowAt returns the row that an iterator is at, a long one put together, after a look at its checksum.
func rowAt(it *pebble.Iterator) ([]byte, error) {
	row, err := it.ValueAndErr()
	if err != nil || !hasRowCodec(it.Key()) {
		return row, err
	}
	if p, long := parseStub(row); long {
		if row, err = appendPieces(nil, it, &p); err != nil {
			return nil, err
		}
	}
	return row, object.CheckRow(row)
}

// opener returns an iterator over [lo, hi) of the store as it is, or of a snapshot.
type opener func(lo, hi []byte) (*pebble.Iterator, error)

// scan is scanLeft, and each lost span is a row that cannot be read.
func (s *Store) scan(open opener, back bool, lo, hi []byte, fn func(key, row []byte) bool, bad func(key []byte, err error) bool) error {
	lost := s.lost.Load()
	look := func(lo, hi []byte) (*pebble.Iterator, error) {
		it, err := open(lo, hi)
		if err == nil && s.lost.Load() != lost { // rows may have gone since
			return nil, errors.Join(s.quarantine(lo, errLost), it.Close())
		}
		return it, err
	}
	for {
		gap, some := firstSpan(lost, back, object.Span{Lo: lo, Hi: hi})
		if !some {
			return s.scanLeft(look, back, lo, hi, fn, bad)
		}
		from, to := lo, gap.Lo
		if back {
			from, to = gap.Hi, hi
		}
		ended := false
		if bytes.Compare(from, to) < 0 {
			err := s.scanLeft(look, back, from, to, func(key, row []byte) bool {
				ended = !fn(key, row)
				return !ended
			}, func(key []byte, err error) bool {
				ended = !bad(key, err)
				return !ended
			})
			if err != nil || ended {
				return err
			}
		}
		if !bad(gap.Lo, errLost) {
			return nil
		}
		if back {
			hi = gap.Lo
		} else {
			lo = gap.Hi
		}
		if bytes.Compare(lo, hi) >= 0 {
			return nil
		}
	}
}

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

// scanLeft calls fn for the rows that there are, and bad for those that cannot be read, until one of them returns false.
func (s *Store) scanLeft(open opener, back bool, lo, hi []byte, fn func(key, row []byte) bool, bad func(key []byte, err error) bool) error {
	if s.closed.Load() {
		return ErrClosed
	}
	it, err := open(lo, hi)
	if err != nil {
		return s.readError(lo, err)
	}
	first, next := it.First, it.Next
	if back {
		first, next = it.Last, it.Prev
	}
	for ok := first(); ok; ok = next() {
		key := it.Key()
		row, err := rowAt(it)
		if err != nil {
			if !bad(key, err) {
				break
			}
			continue
		}
		if !fn(key, row) {
			break
		}
	}
	if err := it.Close(); err != nil {
		return s.readError(nil, err)
	}
	return nil
}
