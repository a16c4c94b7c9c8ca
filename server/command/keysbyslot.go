package command

import (
	"iter"

	"github.com/rondokv/rondo/datatype/object"
)

// keysBySlot finds keys of a program by their SCAN cursors. Its zero value is empty.
type keysBySlot struct {
	slots map[slotOfDB]*slotKeys
	len   int
}

type slotOfDB struct {
	db   uint8
	slot uint64
}

// slotKeys has the keys of one slot in buckets, by the highest bits of their hashes. Keys with a hash tag are all in one slot, and a page
// must not visit them all.
type slotKeys struct {
	buckets [][]placedKey // their number is 1 << bits
	bits    int
	len     int
}

type placedKey struct {
	index  int // among the program's keys
	cursor uint64
}

// keysInBucket is the average size of the buckets at which their number doubles.
const keysInBucket = 32

func (k *keysBySlot) add(index int, db uint8, cursor uint64) {
	if k.slots == nil {
		k.slots = make(map[slotOfDB]*slotKeys)
	}
	at := slotOfDB{db, cursor >> object.HashBits}
	if k.slots[at] == nil {
		k.slots[at] = &slotKeys{buckets: make([][]placedKey, 1)}
	}
	k.slots[at].add(placedKey{index, cursor})
	k.len++
}

func (s *slotKeys) add(key placedKey) {
	if old := s.buckets; s.len == keysInBucket*len(old) {
		*s = slotKeys{buckets: make([][]placedKey, 2*len(old)), bits: s.bits + 1}
		for _, bucket := range old {
			for _, moved := range bucket {
				s.add(moved)
			}
		}
	}
	at := s.bucket(key.cursor)
	s.buckets[at], s.len = append(s.buckets[at], key), s.len+1
}

func (s *slotKeys) bucket(cursor uint64) uint64 {
	return cursor % (1 << object.HashBits) >> (object.HashBits - s.bits)
}

// between yields the indexes of the keys from a cursor on and before the next cursor, which is 0 at the end.
func (k *keysBySlot) between(db uint8, cursor, next uint64) iter.Seq[int] {
	last := min(next-1, object.SlotCount<<object.HashBits-1)
	return func(yield func(int) bool) {
		for slot := cursor >> object.HashBits; k.len > 0 && slot <= last>>object.HashBits; slot++ {
			s := k.slots[slotOfDB{db, slot}]
			if s != nil && !s.each(max(cursor, slot<<object.HashBits), min(last, (slot+1)<<object.HashBits-1), yield) {
				return
			}
		}
	}
}

// each yields the keys from first to last, which are cursors of the slot. It returns false if yield has.
func (s *slotKeys) each(first, last uint64, yield func(int) bool) bool {
	for at := s.bucket(first); at <= s.bucket(last); at++ {
		for _, key := range s.buckets[at] {
			if first <= key.cursor && key.cursor <= last && !yield(key.index) {
				return false
			}
		}
	}
	return true
}
