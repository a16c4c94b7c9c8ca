package keyspace

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/engine/object"
)

const (
	keyHashMask = 1<<object.HashBits - 1
	// scanEffort limits how many rows one Scan reads for each requested key, in case many are dead.
	scanEffort = 10
)

// cursorAt returns the cursor of a slot's first key. Behind the last slot it is 0, which ends a scan.
func cursorAt(slot uint64) uint64 { return slot % object.SlotCount << object.HashBits }

// visitor gets key rows, dead or alive, until it returns false.
type visitor func(object.RowKey, *object.KeyState) bool

// scan is one page of keys under way.
type scan struct {
	*Keyspace
	db     uint8
	left   int // keys that are still wanted
	effort int // rows that may still be read
	emit   func(object.RowKey, *object.KeyState, object.Type)

	read    func(slot object.Slot, db uint8, keyHash uint64, visit visitor) error
	expired bool // emit also gets expired keys that are still counted, as TypeNone
	gaps    gaps
}

func (k *Keyspace) newScan(db uint8, count int, fn func(name []byte, t object.Type)) *scan {
	emit := func(rk object.RowKey, _ *object.KeyState, t object.Type) { fn(rk.Ref.Name, t) }
	return &scan{Keyspace: k, db: db, left: count, effort: count * scanEffort, emit: emit, read: k.readSlot}
}

func (s *scan) done() bool { return s.left <= 0 || s.effort <= 0 }

// local scans the keys that this node stores from cursor on, up to slot end, which is excluded. next is 0 only behind the last slot.
func (s *scan) local(cursor, end uint64) (next uint64, err error) {
	for slot, keyHash := cursor>>object.HashBits, cursor&keyHashMask; slot < end; slot, keyHash = slot+1, 0 {
		if s.done() {
			return cursorAt(slot) | keyHash, nil
		}
		if counts := s.o.Counts; counts.Complete() && counts.slots[s.db][slot].keys.Load() == 0 && !s.o.Lost(object.Slot(slot)) {
			continue
		}
		if s.gaps.has(slot) {
			continue
		}
		if next, err = s.slot(slot, keyHash); err != nil || next != 0 {
			return next, err
		}
	}
	return cursorAt(end), nil
}

// slot scans one slot from a key hash on. next is 0 if it has reached the slot's end.
func (s *scan) slot(slot, keyHash uint64) (next uint64, err error) {
	err = s.read(object.Slot(slot), s.db, keyHash, func(rk object.RowKey, k *object.KeyState) bool {
		// Keys with the same key hash are returned together, since a cursor cannot tell them apart.
		if rk.KeyHash != keyHash && s.done() {
			next = cursorAt(slot) | rk.KeyHash
			return false
		}
		keyHash = rk.KeyHash
		s.effort--
		if t := k.Type(); t != object.TypeNone {
			s.left--
			s.emit(rk, k, t)
		} else if s.expired && k.Row.Stored(k.Database) {
			s.emit(rk, k, t)
		}
		return true
	})
	if err != nil {
		return 0, err
	}
	return next, nil
}

// readSlot visits the key rows of a database in a slot, from a key hash on, and waits until they are durable.
func (k *Keyspace) readSlot(slot object.Slot, db uint8, keyHash uint64, visit visitor) error {
	p := k.o.Partition(slot)
	tombstone, err := p.Tombstone(db)
	if err == nil {
		err = k.readSlotAt(slot, db, keyHash, tombstone, k.o.Now(), visit)
	}
	if err != nil {
		return err
	}
	return p.AwaitDurable()
}

// readSlotAt visits key rows under a given tombstone of the database, at a given time. It takes no mutex.
func (k *Keyspace) readSlotAt(slot object.Slot, db uint8, keyHash uint64, tombstone object.Stamp, now object.HLC, visit visitor) error {
	lo, hi := object.AppendScanKey(nil, slot, db, keyHash), object.AppendDatabaseKey(nil, slot, db+1)
	err := ScanKeyRows(k.o.Rows, lo, hi, func(rk object.RowKey, key, row []byte) (bool, error) {
		state := object.KeyState{Database: tombstone}
		if err := state.Row.DecodeRow(row); err != nil {
			return false, err
		}
		if state.Look(now); state.Stale() {
			if err := k.checkFields(&state, key); err != nil {
				return false, err
			}
		}
		return visit(rk, &state), nil
	})
	if err != nil {
		return fmt.Errorf("scan slot %d: %w", slot, err)
	}
	return nil
}

// checkFields looks for a living element of a key that has expired fields. If there is none, it removes the elements from state.
func (k *Keyspace) checkFields(state *object.KeyState, key []byte) error {
	lo, hi := object.ElementRange(key)
	alive := false
	var bad error
	err := k.o.Rows.Scan(lo, hi, func(_, row []byte) bool {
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
