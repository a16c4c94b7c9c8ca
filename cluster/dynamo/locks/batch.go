package locks

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// SelectBatch selects the waiting operations that run as one transaction. A hot key then takes one commit for each batch.
//
// The oldest operation whose keys are free starts a batch. A later operation joins if it has the same Class, and shares a key with any
// member. It may overtake an operation that cannot join. That operation still waits only for the batches that older operations start, so
// it cannot starve.
//
// It neither locks keys nor evaluates operations. See "Batches" in docs/design/transactions.md.

// The limits of a batch. Further operations wait for the next batch.
const (
	MaxBatchMembers = 128
	MaxBatchBytes   = 256 << 10
)

// Candidate describes a waiting operation. The zero Candidate runs alone.
type Candidate struct {
	// Keys are the keys that the operation is known to touch.
	Keys  []Key
	Class Class
	// Bytes is the size of its arguments.
	Bytes int
}

// Class is the settings that all members of a batch have in common.
type Class struct {
	Slot        object.Slot
	Read, Write quorum.Choice
	// DC is the client's datacenter if the write level depends on it.
	DC string
	// ReadOnly is set for requests to a home whose transactions change nothing.
	ReadOnly bool
}

// scans limits how often Select looks at a candidate. Each scan finds the candidates that share a key only with a later member.
const scans = 3

// SelectBatch returns the ascending indexes of the members of the batch that candidate 0 starts; nil if that candidate runs alone.
// There are n candidates, the oldest first. describe may be called several times for each.
func SelectBatch(n int, describe func(i int) Candidate) []int {
	if n < 2 {
		return nil
	}
	first := describe(0)
	if len(first.Keys) == 0 || first.Bytes >= MaxBatchBytes {
		return nil
	}
	var keys KeySet
	keys.Add(first.Keys)
	members, bytes := []int{0}, first.Bytes
	for scan, known := 0, 0; scan < scans && known < keys.Len(); scan++ {
		known = keys.Len()
		for i := 1; i < n && len(members) < MaxBatchMembers; i++ {
			at, joined := slices.BinarySearch(members, i)
			if joined {
				continue
			}
			if c := describe(i); keys.HasAny(c.Keys) && c.Class == first.Class && bytes+c.Bytes <= MaxBatchBytes {
				members, bytes = slices.Insert(members, at, i), bytes+c.Bytes
				keys.Add(c.Keys)
			}
		}
	}
	if len(members) == 1 {
		return nil
	}
	return members
}

// Key is a hash of a key's name, with its database in the lowest byte. It is never 0. Keys with equal hashes only wait for each other.
type Key uint64

// KeyOf returns the Key of a key.
func KeyOf(secret object.Secret, k object.KeyRef) Key {
	return 1<<63 | Key(secret.KeyHash(k.Name))<<8 | Key(k.DB)
}

// Database returns the key's database.
func (k Key) Database() uint8 { return uint8(k) }

// KeySet is a set of keys that is cheap to empty and to fill again. It is a hash table with linear probing. The zero KeySet is empty.
type KeySet struct {
	slots []Key // 0: free. The length is a power of two, and at most half of the slots are used
	n     int
}

// The first size of a KeySet, and the size that it always keeps.
const firstSlots, keptSlots = 8, 64

// Len returns the number of keys.
func (s *KeySet) Len() int { return s.n }

// Has reports whether the set has a key.
func (s *KeySet) Has(k Key) bool { return s.n > 0 && *s.slot(k) == k }

// HasAny reports whether the set has one of the keys.
func (s *KeySet) HasAny(keys []Key) bool { return s.n > 0 && slices.ContainsFunc(keys, s.Has) }

// Add adds keys.
func (s *KeySet) Add(keys []Key) {
	for _, k := range keys {
		if 2*s.n == len(s.slots) {
			s.grow()
		}
		if slot := s.slot(k); *slot == 0 {
			*slot = k
			s.n++
		}
	}
}

// Clear removes all keys. It frees a large table that was mostly unused.
func (s *KeySet) Clear() {
	switch {
	case len(s.slots) > max(keptSlots, 16*s.n):
		s.slots = nil
	case s.n > 0:
		clear(s.slots)
	}
	s.n = 0
}

// Release is Clear for a set that may stay empty for long.
func (s *KeySet) Release() {
	if len(s.slots) > keptSlots {
		s.slots = nil
	}
	s.Clear()
}

// slot returns the slot that has a key, or else the free slot for it.
func (s *KeySet) slot(k Key) *Key {
	for i := k >> 8; ; i++ {
		if slot := &s.slots[i&Key(len(s.slots)-1)]; *slot == k || *slot == 0 {
			return slot
		}
	}
}

func (s *KeySet) grow() {
	old := s.slots
	s.slots = make([]Key, max(2*len(old), firstSlots))
	for _, k := range old {
		if k != 0 {
			*s.slot(k) = k
		}
	}
}
