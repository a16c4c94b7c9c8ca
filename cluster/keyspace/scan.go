package keyspace

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	keyHashMask = 1<<object.HashBits - 1
	// scanEffort limits how many rows one Scan reads for each requested key, in case many are dead.
	scanEffort = 10
)

// cursorAt returns the cursor of a slot's first key. Behind the last slot it is 0, which ends a scan.
func cursorAt(slot uint64) uint64 { return slot % object.SlotCount << object.HashBits }

// scan is one page of keys under way.
type scan struct {
	*Keyspace
	db     uint8
	count  int // keys that are wanted
	left   int // keys that are still wanted
	effort int // rows that may still be read
	// emit gets a state that is valid during the call only.
	emit func(object.RowKey, *object.KeyState, object.Type)

	partition func(object.Slot) Partition
	now       func() object.HLC
	expired   bool // emit also gets expired keys that are still counted, as TypeNone
	gaps      gaps

	// Local variables would be allocated for each row or slot.
	state  object.KeyState
	heads  slotHeads
	lo, hi [len(object.HeadPrefix) + object.ScanKeyLen]byte
}

func (k *Keyspace) newScan(db uint8, count int, fn func(name []byte, t object.Type)) *scan {
	emit := func(rk object.RowKey, _ *object.KeyState, t object.Type) { fn(rk.Ref.Name, t) }
	return &scan{Keyspace: k, db: db, count: count, left: count, effort: count * scanEffort, emit: emit, partition: k.o.Partition, now: k.o.Now}
}

func (s *scan) done() bool { return s.left <= 0 || s.effort <= 0 }

// nextToRead returns the first of some slots that needs a read; their end if there is none.
func (s *scan) nextToRead(in slotRange) uint64 {
	for in.first < in.end {
		inGap, edge := s.gaps.at(in.first)
		if !inGap {
			if next := s.nextWithKeys(slotRange{in.first, min(edge, in.end)}); next < edge {
				return next
			}
		}
		in.first = edge
	}
	return in.end
}

// nextWithKeys returns the first of some slots that may have keys; their end if there is none.
func (s *scan) nextWithKeys(in slotRange) uint64 {
	counts := s.o.Counts
	if !counts.Complete() {
		return in.first
	}
	slot := counts.nextUsed(s.db, in)
	switch {
	case !counts.Complete(): // a recount has begun meanwhile
		return in.first
	case slot == in.first || !s.lost(slotRange{in.first, slot}):
		return slot
	}
	for in.first < slot && !s.lost(slotRange{in.first, in.first + 1}) {
		in.first++
	}
	return in.first
}

func (s *scan) counted(slot uint64) int { return int(s.o.Counts.table(s.db).slots[slot].keys.Load()) }

// local scans the keys that this node stores from cursor on, up to slot end, which is excluded. next is 0 only behind the last slot.
func (s *scan) local(cursor, end uint64) (next uint64, err error) {
	for slot, keyHash := cursor>>object.HashBits, cursor&keyHashMask; slot < end; keyHash = 0 {
		if s.done() {
			return cursorAt(slot) | keyHash, nil
		}
		if needed := s.nextToRead(slotRange{slot, end}); needed > slot {
			slot = needed
			continue
		}
		runEnd := s.runEnd(slot, end)
		if next, err = s.read(cursorAt(slot)|keyHash, runEnd); err != nil || next != 0 {
			return next, err
		}
		slot = runEnd
	}
	return cursorAt(end), nil
}

// maxRunSlots keeps the store from pacing a read of many slots, since a script scans with all partitions locked.
const maxRunSlots = 32

// runEnd returns the end of the slots that are read together with a first slot. They lie in one partition. The run is no longer than the page is
// likely to need, because the store sorts the recent writes of all its slots.
func (s *scan) runEnd(first, end uint64) uint64 {
	end = min(end, first+maxRunSlots, partitionEnd(s.o.Ring(), first))
	last, keys := first, s.counted(first)
	for keys < s.left {
		slot := s.nextToRead(slotRange{last + 1, end})
		if slot == end {
			break
		}
		last, keys = slot, keys+s.counted(slot)
	}
	return last + 1
}

// read scans a run of slots from cursor on, and waits until their rows are durable. next is 0 if it has reached the end of the run.
//
// It takes the tombstone and the time before the rows. With a later time, a key whose expiry is renewed meanwhile could seem expired.
func (s *scan) read(cursor, end uint64) (next uint64, err error) {
	first := cursor >> object.HashBits
	p := s.partition(object.Slot(first))
	tombstone, err := p.Tombstone(s.db)
	if err != nil {
		return 0, err
	}
	r := run{scan: s, tombstone: tombstone, now: s.now(), cursor: cursor, end: end, rows: s.o.Rows}
	if s.mayHaveHeads(first) {
		_ = r.readRange(object.HeadPrefix, r.readHeads) // the rows replace unreadable heads
	}
	if r.goesOn() {
		err = r.readRange("", r.readRows)
	}
	if err != nil {
		return 0, fmt.Errorf("scan slot %d: %w", r.slot(), err)
	}
	if r.slot() < end {
		next = r.cursor
	}
	return next, p.AwaitDurable()
}

// run is the part of a scan that reads some slots of one partition.
type run struct {
	*scan
	tombstone object.Stamp // of the database
	now       object.HLC
	cursor    uint64 // it does not wrap around to 0
	end       uint64 // the slot behind the run
	full      bool   // the page ends at the cursor
	rows      object.Scanner
}

func (r *run) slot() uint64 { return r.cursor >> object.HashBits }

func (r *run) goesOn() bool { return r.slot() < r.end && !r.full }

// leaveSlot moves the cursor to the next slot that needs a read, unless the page has ended within the slot.
func (r *run) leaveSlot() {
	if r.full {
		return
	}
	r.cursor = r.nextToRead(slotRange{r.slot() + 1, r.end}) << object.HashBits
	r.full = r.done()
}

// bounds returns the engine keys from a cursor to the end of the database in a slot, behind a prefix. They are valid until the next call.
func (s *scan) bounds(prefix string, cursor, last uint64) (lo, hi []byte) {
	lo = object.AppendScanKey(append(s.lo[:0], prefix...), object.Slot(cursor>>object.HashBits), s.db, cursor&keyHashMask)
	return lo, object.AppendDatabaseKey(append(s.hi[:0], prefix...), object.Slot(last), s.db+1)
}

// readRange calls read with the rows behind a prefix, for the slots that are left.
func (r *run) readRange(prefix string, read func(object.Scanner) error) error {
	lo, hi := r.bounds(prefix, cursorAt(r.slot()), r.end-1)
	return r.o.ReadRange(lo, hi, read)
}

// readRows scans each slot by itself, because the rows of other databases lie between the slots.
func (r *run) readRows(rows object.Scanner) error {
	r.rows = rows
	for visit := r.visit; r.goesOn(); r.leaveSlot() {
		lo, hi := r.bounds("", r.cursor, r.slot())
		err := ScanKeyRows(rows, lo, hi, visit)
		if err != nil {
			return err
		}
	}
	return nil
}

// visit takes a key row, dead or alive.
func (r *run) visit(rk object.RowKey, key, row []byte) (more bool, err error) {
	at := cursorAt(uint64(rk.Slot)) | rk.KeyHash
	if start := object.PageStart(at); start > r.cursor && r.done() {
		r.cursor, r.full = start, true
		return false, nil
	}
	r.cursor = at
	r.effort--
	k := &r.state
	*k = object.KeyState{Database: r.tombstone}
	if err = k.Row.DecodeRow(row); err != nil {
		return false, err
	}
	if k.Look(r.now); k.Stale() {
		if err = checkFields(r.rows, k, key); err != nil {
			return false, err
		}
	}
	if t := k.Type(); t != object.TypeNone {
		r.left--
		r.emit(rk, k, t)
	} else if r.expired && k.Row.Stored(k.Database) {
		r.emit(rk, k, t)
	}
	return true, nil
}

// checkFields looks for a living element of a key that has expired fields. If there is none, it removes the elements from state.
func checkFields(rows Scanner, state *object.KeyState, key []byte) error {
	lo, hi := object.ElementRange(key)
	alive := false
	var bad error
	err := rows.Scan(lo, hi, func(_, row []byte) bool {
		var e object.ElementRow
		bad = e.DecodeRow(row)
		alive = bad == nil && state.Shows(&e)
		return bad == nil && !alive
	})
	if !alive {
		state.ForgetElements()
	}
	return errors.Join(err, bad)
}
