package keyspace

import (
	"iter"

	"github.com/rondokv/rondo/datatype/object"
)

// Locked is the object.Keyspace of an operation that holds the mutexes of all partitions of a standalone node. The operation itself waits until
// the rows that it has seen are durable.
type Locked struct {
	Keys      *Keyspace
	SlotOf    func(key object.KeyRef) object.Slot
	Tombstone func(slot object.Slot, db uint8) object.Stamp // takes no mutex that the operation holds
	// Settle settles all deferred writes, or returns false. It is nil for a rehearsal.
	Settle func() bool
}

// Scan implements object.Keyspace.
func (l Locked) Scan(db uint8, cursor uint64, count int, now object.HLC, fn func(name []byte, t object.Type)) (uint64, error) {
	s := l.Keys.newScan(db, count, fn)
	s.expired = true
	s.now = func() object.HLC { return now }
	s.partition = func(slot object.Slot) Partition { return lockedPartition{l.Tombstone, slot} }
	return s.local(cursor, object.SlotCount)
}

// lockedPartition is the Partition of a slot, for an operation that holds its mutex.
type lockedPartition struct {
	tombstone func(slot object.Slot, db uint8) object.Stamp
	slot      object.Slot
}

func (p lockedPartition) Tombstone(db uint8) (object.Stamp, error) {
	return p.tombstone(p.slot, db), nil
}

func (lockedPartition) AwaitDurable() error { return nil }

// Cursor implements object.Keyspace.
func (l Locked) Cursor(key object.KeyRef) uint64 {
	return cursorAt(uint64(l.SlotOf(key))) | l.Keys.o.Secret.KeyHash(key.Name)
}

// Size implements object.Keyspace.
func (l Locked) Size(db uint8) (int64, error) {
	switch counts := l.Keys.o.Counts; {
	case !counts.Complete():
		return 0, ErrCounting
	case l.Settle != nil && counts.Deferred.Rows() > 0 && !l.Settle():
		return 0, ErrSettling
	default:
		return counts.Keys(db), nil
	}
}

// SlotSizes implements object.Keyspace.
func (l Locked) SlotSizes(db uint8) iter.Seq2[uint64, int64] {
	return l.Keys.ownSlotSizes(l.Keys.view(), db)
}
