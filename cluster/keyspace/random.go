package keyspace

import (
	"bytes"
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

// randomTries is how many slots RandomKey draws. A slot may have only expired keys.
const randomTries = 8

// RandomKey returns a living key; false when there is none. It draws a slot by the number of its keys, and then a key of the slot.
// If that finds no key, it returns the first key of the scope.
func (r Reader) RandomKey(scope Scope, db uint8) (name []byte, ok bool, err error) {
	if len(r.clientMap().Missing) > 0 {
		scope = All
	}
	sum, slots := r.SlotSizes(scope, db)
	var empty []uint64
	for try := 0; sum > 0 && try < randomTries; try++ {
		slot, keys := nthSlot(slots, rand.Int64N(sum))
		if slices.Contains(empty, slot) {
			continue
		}
		names, err := r.candidates(db, slot, keys)
		if err != nil {
			break // Keys reports an error that lasts
		}
		if len(names) > 0 {
			return names[rand.IntN(len(names))], true, nil
		}
		empty = append(empty, slot)
	}
	err = r.Keys(scope, db, func(key []byte) bool {
		if !ok {
			name, ok = bytes.Clone(key), true
		}
		return false
	})
	return name, ok, err
}

// candidates returns up to object.RandomCandidates neighbouring keys of a slot that counts so many keys. The slot's first key follows its last.
func (r Reader) candidates(db uint8, slot uint64, keys int64) (names [][]byte, err error) {
	most, starts := int(keys), []uint64{0}
	if keys > object.RandomCandidates {
		most, starts = object.RandomCandidates, []uint64{rand.Uint64() & keyHashMask, 0}
	}
	for _, keyHash := range starts {
		x := extent{db: db, cursor: cursorAt(slot) | keyHash, end: slot + 1, count: max(most-len(names), 1)}
		err = r.each(All, x, func(name []byte) bool {
			if !slices.ContainsFunc(names, func(other []byte) bool { return bytes.Equal(name, other) }) {
				names = append(names, bytes.Clone(name))
			}
			return len(names) < most
		})
		if err != nil || len(names) >= most {
			break
		}
	}
	return names, err
}

// SlotSizes yields the slots of a scope that have keys, each with the number of keys that its primary counts. It also returns their sum.
// The slots of a node that does not answer are left out.
func (r Reader) SlotSizes(scope Scope, db uint8) (sum int64, slots iter.Seq2[uint64, int64]) {
	k := r.keys
	v := k.view()
	if k.standalone() {
		return k.o.Counts.Keys(db), k.ownSlotSizes(v, db) // the sum over all slots is known, and is exact while keys move between slots
	}
	nodes := k.nodes(v, scope)
	byNode := make([]iter.Seq2[uint64, int64], len(nodes))
	byNode[0] = k.ownSlotSizes(v, db)
	stdx.Parallel(len(nodes)-1, func(i int) { byNode[i+1], _ = k.askCounts(nodes[i+1], db) })
	byNode = slices.DeleteFunc(byNode, func(sizes iter.Seq2[uint64, int64]) bool { return sizes == nil })
	slots = func(yield func(uint64, int64) bool) {
		for _, sizes := range byNode {
			for slot, keys := range sizes {
				if !yield(slot, keys) {
					return
				}
			}
		}
	}
	for _, keys := range slots {
		sum += keys
	}
	return sum, slots
}

// nthSlot returns the slot of the n-th key and its number of keys. If keys were deleted since they were added up, that may be the last
// slot with keys.
func nthSlot(slots iter.Seq2[uint64, int64], n int64) (slot uint64, keys int64) {
	for slot, keys = range slots {
		if n -= keys; n < 0 {
			break
		}
	}
	return slot, keys
}
