package cluster

import "github.com/rondokv/rondo/engine/object"

// lockedKeyspace is the object.Keyspace of a joint operation that holds the mutexes of all partitions. FinishAll waits until the rows that it
// has seen are durable.
type lockedKeyspace struct {
	node   *Node
	slotOf func(key object.KeyRef) object.Slot
}

// Scan implements object.Keyspace.
func (l lockedKeyspace) Scan(db uint8, cursor uint64, count int, now object.HLC, fn func(name []byte, t object.Type)) (uint64, error) {
	n := l.node
	read := func(slot object.Slot, db uint8, keyHash uint64, visit keyVisitor) error {
		return n.readSlot(slot, db, keyHash, n.partitionOf(slot).tombstoneLocked(db), now, visit)
	}
	return n.walkSlots(scanRange{db: db, cursor: cursor, end: object.SlotCount, count: count}, nil, read, func(name []byte, k *object.KeyState) bool {
		t := k.Type()
		if t != object.TypeNone || k.Row.Stored(k.Database) {
			fn(name, t)
		}
		return t != object.TypeNone
	})
}

// Cursor implements object.Keyspace.
func (l lockedKeyspace) Cursor(key object.KeyRef) uint64 {
	return uint64(l.slotOf(key))<<object.HashBits | l.node.secret.KeyHash(key.Name)
}

// Size implements object.Keyspace.
func (l lockedKeyspace) Size(db uint8) (int64, error) { return l.node.Size(db) }
