package keyspace

import (
	"bytes"
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

// A key with a long string has a head, which has all that a listing needs. Any head may be missing, so the heads of a slot replace its rows
// only if they have the number and the digest of its counted keys. They then name all keys of one instant, and so every key that exists
// throughout the scan.

// mayHaveHeads reports whether a slot's heads are worth a scan: its keys are large on average, and no more than a page.
func (s *scan) mayHaveHeads(slot uint64) bool {
	t := s.o.Counts.In(object.Slot(slot), s.db)
	return t.Keys > 0 && t.Keys <= int64(s.count) && t.Bytes >= t.Keys*object.MinHeadString
}

// exactState returns the number and the digest of a slot's keys; false if the slot may have keys that are not counted.
func (s *scan) exactState(slot uint64) (st state, exact bool) {
	counts := s.o.Counts
	exact = counts.Complete() && !counts.Deferred.InSlot(object.Slot(slot))
	st = counts.stateOf(s.db, slotRange{slot, slot + 1})
	return st, exact && counts.Complete() && !s.lost(slotRange{slot, slot + 1}) // a recount may begin or end meanwhile
}

// readHeads lists slots from their heads, up to the first slot that needs its rows.
//
// A seek costs as much as several heads. So one scan continues from slot to slot, until it meets a head of another database or a skipped slot.
func (r *run) readHeads(heads object.Scanner) (err error) {
	h := &r.heads
	_, end := r.bounds(object.HeadPrefix, r.cursor, r.end-1)
	end = bytes.Clone(end)
	var from []byte
	more, seeks := r.beginHeads(), false
	add := func(key, row []byte) bool {
		for more && bytes.Compare(key, h.hi) >= 0 {
			more, err = r.endHeads()
			seeks = more && bytes.Compare(key, h.lo) < 0
		}
		return more && !seeks && h.add(key, row)
	}
	for more {
		from, seeks = append(from[:0], h.lo...), false
		if failed := heads.Scan(from, end, add); failed != nil {
			return failed
		}
		if more && !seeks {
			more, err = r.endHeads()
		}
	}
	return err
}

// beginHeads prepares for the heads of the cursor's slot. It returns false if the run has ended, or the slot needs its rows.
func (r *run) beginHeads() bool {
	if !r.goesOn() || !r.mayHaveHeads(r.slot()) {
		return false
	}
	want, exact := r.exactState(r.slot())
	lo, hi := r.bounds(object.HeadPrefix, cursorAt(r.slot()), r.slot())
	r.heads = slotHeads{all: r.heads.all[:0], bytes: r.heads.bytes[:0], lo: lo, hi: hi, want: want}
	return exact
}

// endHeads lists a slot if its heads are complete, and begins the next slot. It reports whether more heads are wanted.
func (r *run) endHeads() (more bool, err error) {
	h := &r.heads
	if h.err != nil || h.found != h.want {
		return false, h.err
	}
	for i := range h.all {
		if head := &h.all[i]; head.KeyHash >= r.cursor&keyHashMask {
			if more, err = r.visit(head.RowKey, head.key, head.row); !more {
				return false, err
			}
		}
	}
	r.leaveSlot()
	return r.beginHeads(), nil
}

// slotHeads collects the heads of one slot.
type slotHeads struct {
	all         []head
	bytes       []byte
	lo, hi      []byte // the range of their engine keys
	found, want state
	err         error
}

// head is a head with the engine key of its key row.
type head struct {
	object.RowKey
	key, row []byte
}

// add copies a head, and reports whether the scan goes on. The store does not check the checksums of side rows.
func (h *slotHeads) add(key, row []byte) bool {
	key, _ = object.CutHeadKey(key)
	row, _ = object.CutHead(row)
	at := len(h.bytes)
	h.bytes = append(append(h.bytes, key...), row...)
	key, row = h.bytes[at:at+len(key)], h.bytes[at+len(key):]
	rk, err := object.ParseRowKey(key)
	h.all, h.err = append(h.all, head{rk, key, row}), errors.Join(err, object.CheckRow(row))
	h.found.keys++
	h.found.digest += rk.KeyHash
	return h.err == nil && h.found.keys <= h.want.keys // a flushed database may have far more heads than keys
}
