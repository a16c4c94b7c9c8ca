package engine

import (
	"encoding/binary"
	"math"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
)

// expiryHints keeps a bound for every slot: no key of the slot expires before it. This takes 128 KiB of memory and some
// nanoseconds for each write. 0 means unknown, as after a start; noExpiry means that no key expires.
//
// (Block properties would give bounds for tables and blocks, but Pebble does not show values to their collectors.)
type expiryHints [object.SlotCount]atomic.Int64

const noExpiry = math.MaxInt64

// lower lowers a bound to at, if it is greater.
func lower(bound *atomic.Int64, at int64) {
	for {
		old := bound.Load()
		if old <= at || bound.CompareAndSwap(old, at) {
			return
		}
	}
}

// expiredLook bounds how many rows one call of ExpiredCandidates reads, so that it takes milliseconds only.
const expiredLook = 10_000

// ExpiredCandidates returns at most limit keys of data rows that expire before `before` (ms since the Unix epoch), from the key
// `after` on, which is excluded (nil: from the beginning). next is the `after` of the next call, nil at the end; with an error it
// is behind the slot that could not be read. Slots whose bound is not before `before` are not read; after a start every slot is
// read once.
//
// A row may change after it was read here, so the caller checks it again under its lock. A candidate that is not removed is
// returned again in the next round.
func (s *Store) ExpiredCandidates(before int64, after []byte, limit int) (keys [][]byte, next []byte, err error) {
	if before <= 0 || limit <= 0 {
		return nil, nil, nil
	}
	look := expiredLook
	first := 0
	if len(after) >= 3 {
		first = int(binary.BigEndian.Uint16(after[1:]))
	}
	for slot := first; slot < object.SlotCount; slot++ {
		if s.slots.expiry[slot].Load() >= before {
			continue
		}
		lo := object.AppendSlotKey(nil, uint16(slot))
		if slot == first && after != nil {
			lo = append(append([]byte(nil), after...), 0)
		}
		last, err := s.expiredIn(slot, lo, before, &keys, limit, &look)
		if err != nil && slot+1 < object.SlotCount {
			last = object.AppendSlotKey(nil, uint16(slot)+1) // the others can still be looked at
		}
		if err != nil || last != nil {
			return keys, last, err
		}
	}
	return keys, nil, nil
}

// expiredIn reads the slot's rows from lo on. last is the key where it stopped early, nil at the slot's end.
func (s *Store) expiredIn(slot int, lo []byte, before int64, keys *[][]byte, limit int, look *int) (last []byte, err error) {
	if s.closed.Load() {
		return nil, ErrClosed
	}
	bound := &s.slots.expiry[slot]
	old := bound.Swap(noExpiry) // noteExpiry lowers it again for concurrent writes
	l := s.slots.beginScan(slot, lo)
	it, err := s.iterate(lo, object.AppendSlotKey(nil, uint16(slot)+1))
	if err != nil {
		lower(bound, old)
		return nil, s.readError(lo, err)
	}
	for ok := it.First(); ok && last == nil; ok = it.Next() {
		row, err := it.ValueAndErr()
		if err != nil {
			break // Close reports it
		}
		l.sees(s.slots, it.Key())
		at, ok := object.PeekExpiry(rowBegins(row))
		if ok {
			lower(&l.least, at)
		}
		if ok && at < before {
			*keys = append(*keys, append([]byte(nil), it.Key()...))
		}
		if *look--; *look <= 0 || len(*keys) >= limit {
			last = append([]byte(nil), it.Key()...)
		}
	}
	err = it.Close()
	if err != nil || last != nil || !s.slots.endScan(l) {
		lower(bound, old) // the rest was not seen
	}
	lower(bound, l.least.Load())
	if err != nil {
		return nil, s.readError(nil, err)
	}
	if last != nil {
		s.slots.pauseScan(l, last)
	}
	return last, nil
}
