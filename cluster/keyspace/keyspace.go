package keyspace

import (
	"bytes"
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// Scope says which slots an operation on the keyspace covers. On a standalone node both scopes are the same.
type Scope uint8

// The scopes.
const (
	// Own covers the slots of which this node is the primary. Cluster clients add up the nodes.
	Own Scope = iota
	// All covers all slots.
	All
)

// Partition is one of the node's partitions. Its methods take the partition's mutex.
type Partition interface {
	// Tombstone returns the stamp of a database's last flush, or why the partition is not served.
	Tombstone(db uint8) (object.Stamp, error)
	// AwaitDurable waits until all visible rows are as durable as the policy says.
	AwaitDurable() error
}

// Options are what a Keyspace needs of its node. Any goroutine may call the functions.
type Options struct {
	ID        object.NodeID
	Secret    object.Secret
	Rows      Scanner
	Counts    *Counts
	Now       func() object.HLC
	Partition func(object.Slot) Partition
	// Lost reports whether damaged rows of a slot are being fetched. Such a slot may have keys that are not counted.
	Lost func(object.Slot) bool

	Ring  func() *ring.Ring
	Alive func(object.NodeID) bool
	Asks  *ask.Exchange
}

// Keyspace counts and lists the keys of all slots. It is safe for concurrent use. It does not wait for operations that are still under way.
type Keyspace struct{ o Options }

// New returns the keyspace of a node, and registers its answers to other nodes.
func New(o Options) *Keyspace {
	k := &Keyspace{o}
	o.Asks.Handle(ask.Scan, k.answerScan)
	o.Asks.Handle(ask.Counts, k.answerCounts)
	return k
}

// view is the ring and its reachable nodes at one moment. Within a view each slot has one primary, so a sum over primaries counts it once.
type view struct {
	*ring.Ring
	alive []object.NodeID
}

func (k *Keyspace) view() view {
	v := view{Ring: k.o.Ring()}
	for _, m := range v.Members() {
		if id := object.NodeID(m.ID); k.o.Alive(id) {
			v.alive = append(v.alive, id)
		}
	}
	return v
}

// primary returns the primary of a slot; 0 when no replica is reachable.
func (v view) primary(slot uint64) object.NodeID {
	id, _ := v.Primary(v.PartitionOf(ring.Slot(slot)), func(id ring.NodeID) bool { return slices.Contains(v.alive, object.NodeID(id)) })
	return object.NodeID(id)
}

// Scan calls fn for about count living keys from cursor on, and returns the next cursor, 0 at the end. A key that exists from the first Scan to the
// last is returned at least once. name is valid during fn only.
func (k *Keyspace) Scan(scope Scope, db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error) {
	r, s := k.view(), k.newScan(db, count, fn)
	size := uint64(r.SlotsPerPartition())
	for cursor>>object.HashBits < object.SlotCount { // a client may send any cursor
		if s.done() {
			return cursor, nil
		}
		slot := cursor >> object.HashBits
		primary, end := r.primary(slot), slot-slot%size+size
		switch {
		case scope == Own && primary != k.o.ID:
			next = cursorAt(end)
		case primary == 0:
			return 0, &quorum.UnavailableError{Count: quorum.Count{Need: 1, Of: r.Replicas()}}
		default:
			to := end // one question covers all partitions in a row that have this primary
			for primary != k.o.ID && to < object.SlotCount && r.primary(to) == primary {
				to += size
			}
			next, err = s.at(primary, cursor, to)
		}
		if err != nil && scope == All {
			next, err = s.atOtherOwner(r.Ring, primary, cursor, end, err)
		}
		if err != nil || next == 0 {
			return 0, err
		}
		cursor = next
	}
	return 0, nil
}

// keysChunk is how many keys Keys reads at a time.
const keysChunk = 1000

// Keys calls fn with every living key until fn returns false. name is valid during fn only.
func (k *Keyspace) Keys(scope Scope, db uint8, fn func(name []byte) bool) error {
	more := true
	for cursor := uint64(0); ; {
		next, err := k.Scan(scope, db, cursor, keysChunk, func(name []byte, _ object.Type) { more = more && fn(name) })
		if err != nil || next == 0 || !more {
			return err
		}
		cursor = next
	}
}

// nodes returns the reachable nodes of a scope, this node first.
func (k *Keyspace) nodes(r view, scope Scope) []object.NodeID {
	ids := []object.NodeID{k.o.ID}
	for _, id := range r.alive {
		if scope == All && id != k.o.ID {
			ids = append(ids, id)
		}
	}
	return ids
}

// slotSizes returns the sum of the keys that a node stores in the slots of which it is the primary, and their number in each of these slots.
func (k *Keyspace) slotSizes(r view, node object.NodeID, db uint8) (sum int64, slots iter.Seq2[uint64, int64], err error) {
	counts := &k.o.Counts.slots[db]
	if node != k.o.ID {
		if counts, err = k.askCounts(node, db); err != nil {
			return 0, nil, err
		}
	}
	slots = func(yield func(uint64, int64) bool) {
		size := uint64(r.SlotsPerPartition())
		for first := uint64(0); first < object.SlotCount; first += size {
			if r.primary(first) != node {
				continue
			}
			for slot := first; slot < first+size; slot++ {
				if keys := counts[slot].keys.Load(); keys > 0 && !yield(slot, int64(keys)) {
					return
				}
			}
		}
	}
	if m := r.Members(); node == k.o.ID && len(m) == 1 && object.NodeID(m[0].ID) == node {
		return k.o.Counts.Keys(db), slots, nil // the sum over all slots is known, and is exact while keys move between slots
	}
	for _, keys := range slots {
		sum += keys
	}
	return sum, slots, nil
}

// Size returns the number of keys of a database. Expired keys count until they are removed. After an unclean stop it returns ErrCounting until
// the keys are counted.
func (k *Keyspace) Size(scope Scope, db uint8) (size int64, err error) {
	if !k.o.Counts.Complete() {
		return 0, ErrCounting
	}
	r := k.view()
	for _, node := range k.nodes(r, scope) {
		sum, _, err := k.slotSizes(r, node, db)
		if err != nil {
			return 0, err
		}
		size += sum
	}
	return size, nil
}

// randomTries is how many slots RandomKey tries at each node. A slot may have only expired keys.
const randomTries = 8

// RandomKey returns a living key; false when there is none. It draws a node, then one of its slots by the number of their keys, then a key hash.
// If that finds no key, it returns the first one.
func (k *Keyspace) RandomKey(scope Scope, db uint8) (name []byte, ok bool, err error) {
	take := func(key []byte) bool {
		if !ok {
			name, ok = bytes.Clone(key), true
		}
		return false
	}
	r := k.view()
	nodes := k.nodes(r, scope)
	for _, i := range rand.Perm(len(nodes)) {
		sum, slots, err := k.slotSizes(r, nodes[i], db)
		for try := 0; err == nil && sum > 0 && try < randomTries; try++ { // after an error, Keys tries other owners or reports it
			slot := nthSlot(slots, rand.Int64N(sum))
			for _, keyHash := range []uint64{rand.Uint64() & keyHashMask, 0} {
				s := k.newScan(db, 1, func(key []byte, _ object.Type) { take(key) })
				if _, err = s.at(nodes[i], cursorAt(slot)|keyHash, slot+1); ok {
					return name, true, nil
				}
			}
		}
	}
	err = k.Keys(scope, db, take)
	return name, ok, err
}

// nthSlot returns the slot of the n-th key, or the last slot with keys if keys were deleted since they were added up.
func nthSlot(slots iter.Seq2[uint64, int64], n int64) (slot uint64) {
	for s, keys := range slots {
		if slot, n = s, n-keys; n < 0 {
			break
		}
	}
	return slot
}

// SlotSize is Size for the keys of database 0 that this node stores in a slot.
func (k *Keyspace) SlotSize(slot object.Slot) (int64, error) {
	if !k.o.Counts.Complete() {
		return 0, ErrCounting
	}
	return k.o.Counts.In(slot, 0).Keys, nil
}

// SlotKeys returns up to limit living keys of database 0 that this node stores in a slot.
func (k *Keyspace) SlotKeys(slot object.Slot, limit int) (names [][]byte, err error) {
	if limit <= 0 {
		return nil, nil
	}
	err = k.readSlot(slot, 0, 0, func(rk object.RowKey, state *object.KeyState) bool {
		if state.Exists() {
			names = append(names, bytes.Clone(rk.Ref.Name))
		}
		return len(names) < limit
	})
	return names, err
}

// Database is what INFO keyspace shows of a database.
type Database struct {
	Keys    int64
	Expires int64 // keys that have an expiry
}

// Databases returns the counts of all keys that this node stores. They are too low while keys are being counted.
func (k *Keyspace) Databases() (all [object.DBCount]Database) {
	for db := range all {
		all[db] = Database{Keys: k.o.Counts.keys[db].Load(), Expires: k.o.Counts.expires[db].Load()}
	}
	return all
}
