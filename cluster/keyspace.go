package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/rondokv/rondo/engine/object"
)

const (
	keyHashMask = 1<<object.HashBits - 1
	// scanEffort bounds how many rows one Scan reads for each requested key, in case many are dead.
	scanEffort = 10
)

// The operations below see all slots, so they are no Calls. Finish earlier Calls first.

// Scan calls fn for about count alive keys of db from cursor on, and returns the next cursor, 0 at the end. It returns a key at
// least once if the key exists from the first Scan to the last. Cursors have no state: any node can continue one. name is valid
// during the call of fn only.
func (n *Node) Scan(db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error) {
	return n.scan(scanRange{db: db, cursor: cursor, end: object.SlotCount, count: count}, nil, fn)
}

// scanRange is the part of the keyspace that a scan covers: from cursor up to slot end, which is excluded.
type scanRange struct {
	db     uint8
	cursor uint64
	end    uint64
	count  int
}

// scan is Scan over the slots of a range for which serves returns true; nil means all. next is 0 only at the end of all slots.
func (n *Node) scan(r scanRange, serves func(object.Slot) bool, fn func(name []byte, t object.Type)) (next uint64, err error) {
	return n.walkSlots(r, serves, n.scanSlot, func(name []byte, k *object.KeyState) bool {
		t := k.Type()
		if t != object.TypeNone {
			fn(name, t)
		}
		return t != object.TypeNone
	})
}

// keyVisitor gets key rows, dead or alive, until it returns false.
type keyVisitor func(object.RowKey, *object.KeyState) bool

// slotReader visits the key rows of one database in a slot, from a key hash on.
type slotReader func(slot object.Slot, db uint8, keyHash uint64, visit keyVisitor) error

// walkSlots calls fn with the key rows of a range, until fn has returned true about r.count times.
func (n *Node) walkSlots(r scanRange, serves func(object.Slot) bool, read slotReader, fn func(name []byte, k *object.KeyState) bool) (next uint64, err error) {
	db, cursor, count := r.db, r.cursor, r.count
	left, effort := count, count*scanEffort
	slot, keyHash := cursor>>object.HashBits, cursor&keyHashMask
	for ; slot < r.end; slot, keyHash = slot+1, 0 {
		if left <= 0 || effort <= 0 {
			return slot << object.HashBits, nil
		}
		if n.counts.missing.Load() == 0 && n.counts.slots[db][slot].keys.Load() == 0 && !n.slotLost(object.Slot(slot)) || serves != nil && !serves(object.Slot(slot)) {
			continue
		}
		stopped := false
		err := read(object.Slot(slot), db, keyHash, func(rk object.RowKey, k *object.KeyState) bool {
			if rk.KeyHash != keyHash && (left <= 0 || effort <= 0) {
				// Keys with the same key hash are returned together, since a cursor cannot tell them apart.
				keyHash, stopped = rk.KeyHash, true
				return false
			}
			keyHash = rk.KeyHash
			effort--
			if fn(rk.Ref.Name, k) {
				left--
			}
			return true
		})
		if err != nil {
			return 0, err
		}
		if stopped {
			return slot<<object.HashBits | keyHash, nil
		}
	}
	if r.end < object.SlotCount {
		return r.end << object.HashBits, nil
	}
	return 0, nil
}

// scanSlot calls fn with the key rows of one database in a slot, dead or alive, until fn returns false.
func (n *Node) scanSlot(slot object.Slot, db uint8, keyHash uint64, fn keyVisitor) error {
	p := n.partitionOf(slot)
	if p.unreadable != nil {
		return p.unreadable
	}
	p.mu.Lock()
	tombstone := p.core.DatabaseTombstone(db)
	p.mu.Unlock()
	if err := n.readSlot(slot, db, keyHash, tombstone, n.clock.Read(), fn); err != nil {
		return err
	}
	return n.awaitPartition(p)
}

// readSlot is scanSlot for a given tombstone of the database and a given time. It takes no mutex.
func (n *Node) readSlot(slot object.Slot, db uint8, keyHash uint64, tombstone object.Stamp, now object.HLC, fn keyVisitor) error {
	lo, hi := object.AppendScanKey(nil, slot, db, keyHash), object.AppendDatabaseKey(nil, slot, db+1)
	err := scanKeys(n.store, lo, hi, func(rk object.RowKey, key, row []byte) (bool, error) {
		k := object.KeyState{Database: tombstone}
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		if k.Look(now); k.Stale() {
			if err := n.lookForFields(&k, key); err != nil {
				return false, err
			}
		}
		return fn(rk, &k), nil
	})
	if err != nil {
		return fmt.Errorf("scan slot %d: %w", slot, err)
	}
	return nil
}

// awaitPartition waits until all visible rows of the partition are as durable as the policy says.
func (n *Node) awaitPartition(p *partition) error {
	p.mu.Lock()
	seq := p.core.Applied()
	p.mu.Unlock()
	if !p.await(seq) {
		return ErrNotDurable
	}
	return nil
}

// keysChunk is how many keys Keys reads at a time.
const keysChunk = 1000

// Keys calls fn with every alive key of db until fn returns false. name is valid during the call only.
func (n *Node) Keys(db uint8, fn func(name []byte) bool) error {
	more := true
	for cursor := uint64(0); ; {
		next, err := n.Scan(db, cursor, keysChunk, func(name []byte, _ object.Type) {
			more = more && fn(name)
		})
		if err != nil || next == 0 || !more {
			return err
		}
		cursor = next
	}
}

// SlotKeys returns up to limit alive keys of database 0 in a slot.
func (n *Node) SlotKeys(slot object.Slot, limit int) ([][]byte, error) {
	var names [][]byte
	if limit <= 0 {
		return nil, nil
	}
	err := n.scanSlot(slot, 0, 0, func(rk object.RowKey, k *object.KeyState) bool {
		if k.Exists() {
			names = append(names, bytes.Clone(rk.Ref.Name))
		}
		return len(names) < limit
	})
	return names, err
}

// randomTries is how many random key hashes RandomKey tries before it takes the first alive key.
const randomTries = 8

// RandomKey returns a random alive key of db, about evenly distributed; false when there is none.
func (n *Node) RandomKey(db uint8) (name []byte, ok bool, err error) {
	for range randomTries {
		slot, some := n.randomSlot(db)
		if !some {
			break
		}
		take := func(rk object.RowKey, k *object.KeyState) bool {
			if k.Exists() {
				name, ok = bytes.Clone(rk.Ref.Name), true
			}
			return !ok
		}
		if err := n.scanSlot(slot, db, rand.Uint64()&keyHashMask, take); err != nil || ok {
			return name, ok, err
		}
		if err := n.scanSlot(slot, db, 0, take); err != nil || ok {
			return name, ok, err
		}
	}
	err = n.Keys(db, func(k []byte) bool {
		name, ok = bytes.Clone(k), true
		return false
	})
	return name, ok, err
}

// randomSlot returns a random slot with keys of db, weighted by their number.
func (n *Node) randomSlot(db uint8) (object.Slot, bool) {
	total := n.counts.keys[db].Load()
	if total <= 0 {
		return 0, false
	}
	at := rand.Int64N(total)
	for s := range object.SlotCount {
		at -= int64(n.counts.slots[db][s].keys.Load())
		if at < 0 {
			return object.Slot(s), true
		}
	}
	return 0, false
}

// lookForFields finds out whether a key that had fields which have expired shows any element yet. key is that of its key row.
func (n *Node) lookForFields(k *object.KeyState, key []byte) error {
	lo, hi := object.ElementRange(key)
	left := false
	var bad error
	err := n.store.Scan(lo, hi, func(_, row []byte) bool {
		var e object.ElementRow
		bad = e.DecodeRow(row)
		left = bad == nil && k.Shows(&e)
		return bad == nil && !left
	})
	if !left {
		k.ForgetElements()
	}
	return errors.Join(err, bad)
}
