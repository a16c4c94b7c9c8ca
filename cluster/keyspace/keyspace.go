package keyspace

import (
	"bytes"
	"iter"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Scope says which slots an operation on the keyspace covers. On a standalone node all scopes are the same.
type Scope uint8

// The scopes.
const (
	// Own covers the slots of which this node is the primary. Cluster clients add up the nodes.
	Own Scope = iota
	// All covers all slots.
	All
	// OwnInDatacenter is Own for cluster clients that know only the nodes of this datacenter.
	OwnInDatacenter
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
	// Lost reports whether damaged rows of the slots from first up to end, which is excluded, are being fetched. Such a slot may have keys
	// that are not counted.
	Lost func(first, end object.Slot) bool
	// ReadRange calls read with Rows, prepared for many short scans within [lo, hi).
	ReadRange func(lo, hi []byte, read func(object.Scanner) error) error

	Ring func() *ring.Ring
	Peer func(object.NodeID) local.Peer
	Asks *ask.Exchange

	Registers Registers
	// Busy reports whether any member has worked on a large operation within a time.
	Busy func(within time.Duration) bool
}

// Keyspace counts and lists the keys of all slots. It is safe for concurrent use. It does not wait for operations that are still under way.
type Keyspace struct {
	o     Options
	scans scanLog

	complement atomic.Pointer[complement] // by the ring of the latest INFO
	voters     atomic.Pointer[voterTable] // of the latest command
}

// New returns the keyspace of a node, and registers its answers to other nodes.
func New(o Options) *Keyspace {
	k := &Keyspace{o: o}
	o.Asks.Handle(ask.Scan, k.answerScan)
	o.Asks.Handle(ask.Counts, k.answerCounts)
	o.Asks.Handle(ask.Page, k.answerPage)
	o.Asks.Handle(ask.Census, k.answerCensus)
	o.Asks.Handle(ask.Scanned, k.answerScanned)
	o.Asks.Handle(ask.Measure, k.answerMeasure)
	o.Asks.HandleInline(ask.Databases, k.answerDatabases)
	return k
}

// view is the ring and its reachable nodes at one moment. Within a view each slot has one primary, so a sum over primaries counts it once.
type view struct {
	*ring.Ring
	alive  []object.NodeID
	sick   []ring.NodeID
	cutOff []ring.NodeID // they count as sick, except in the slot map of a datacenter
}

func (k *Keyspace) view() view {
	v := view{Ring: k.o.Ring()}
	for _, m := range v.Members() {
		p := k.o.Peer(object.NodeID(m.ID))
		if p.Alive {
			v.alive = append(v.alive, object.NodeID(m.ID))
		}
		if p.AnnouncesSickness() {
			v.sick = append(v.sick, m.ID)
		}
		if p.CutOff {
			v.cutOff = append(v.cutOff, m.ID)
		}
	}
	return v
}

func (v view) preferred(p ring.Partition, usable func(ring.NodeID) bool) (ring.NodeID, bool) {
	return sickness.Prefer(v.PreferenceList(p), usable, func(id ring.NodeID) bool { return slices.Contains(v.sick, id) || slices.Contains(v.cutOff, id) })
}

func (k *Keyspace) standalone() bool {
	m := k.o.Ring().Members()
	return len(m) == 1 && object.NodeID(m[0].ID) == k.o.ID
}

func (k *Keyspace) atOne() Reader { return k.At(quorum.Choice{Level: quorum.One}, nil) }

// Scan is Reader.Scan at the level ONE.
func (k *Keyspace) Scan(scope Scope, db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error) {
	return k.atOne().Scan(scope, db, cursor, count, fn)
}

// Keys is Reader.Keys at the level ONE.
func (k *Keyspace) Keys(scope Scope, db uint8, fn func(name []byte) bool) error {
	return k.atOne().Keys(scope, db, fn)
}

// Size is Reader.Size at the level ONE.
func (k *Keyspace) Size(scope Scope, db uint8) (size int64, err error) {
	return k.atOne().Size(scope, db)
}

// RandomKey is Reader.RandomKey at the level ONE.
func (k *Keyspace) RandomKey(scope Scope, db uint8) (name []byte, ok bool, err error) {
	return k.atOne().RandomKey(scope, db)
}

// Stores reports whether this node stores a living key of a database, as the primary or as another replica.
func (k *Keyspace) Stores(db uint8) (found bool, err error) {
	for cursor := uint64(0); ; {
		cursor, err = k.newScan(db, keysChunk, func([]byte, object.Type) { found = true }).local(cursor, object.SlotCount)
		if found || cursor == 0 {
			return found, err
		}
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

// ownSlotSizes yields the slots with keys of which this node is the primary, and their number of keys.
func (k *Keyspace) ownSlotSizes(r view, db uint8) iter.Seq2[uint64, int64] {
	return func(yield func(uint64, int64) bool) {
		counts, size := &k.o.Counts.table(db).slots, uint64(r.SlotsPerPartition())
		for first := uint64(0); first < object.SlotCount; first += size {
			if r.server(Own, k.o.ID, first) != k.o.ID {
				continue
			}
			for slot := first; slot < first+size; slot++ {
				if keys := counts[slot].keys.Load(); keys > 0 && !yield(slot, int64(keys)) {
					return
				}
			}
		}
	}
}

// SlotSize is Size for the keys of database 0 that this node stores in a slot.
func (k *Keyspace) SlotSize(slot object.Slot) (int64, error) {
	if !k.o.Counts.Complete() {
		return 0, ErrCounting
	}
	if k.o.Counts.Deferred.InSlot(slot) {
		var size int64
		s := k.newScan(0, math.MaxInt/scanEffort, func([]byte, object.Type) { size++ })
		_, err := s.read(cursorAt(uint64(slot)), uint64(slot)+1)
		return size, err
	}
	return k.o.Counts.In(slot, 0).Keys, nil
}

// SlotKeys returns up to limit living keys of database 0 that this node stores in a slot.
func (k *Keyspace) SlotKeys(slot object.Slot, limit int) (names [][]byte, err error) {
	if limit <= 0 {
		return nil, nil
	}
	s := k.newScan(0, limit, func(name []byte, _ object.Type) { names = append(names, bytes.Clone(name)) })
	s.effort = math.MaxInt
	_, err = s.read(cursorAt(uint64(slot)), uint64(slot)+1)
	return names[:min(len(names), limit)], err
}

// Database is what INFO keyspace shows of a database.
type Database struct {
	Keys    int64
	Expires int64 // keys that have an expiry
}

// Databases returns the counts of all keys that this node stores. They are too low while keys are being counted, and lack
// the deferred writes.
func (k *Keyspace) Databases() (all [object.DBCount]Database) {
	for db := range all {
		all[db] = Database{Keys: k.o.Counts.keys[db].Load(), Expires: k.o.Counts.expires[db].Load()}
	}
	return all
}
