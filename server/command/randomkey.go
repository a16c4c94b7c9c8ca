package command

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Random returns a random key of db; false if it has none. It draws a slot by the number of its keys, and then a key of the slot. If the
// slot has no living key, it takes the next slot that has one.
func (k *Keyspace) Random(db uint8) (name []byte, ok bool, err error) {
	k.s.calls++
	random := draw(k.s.p.rand, k.s.calls)
	slot, keys := k.weigh(db).draw(random)
	found, err := k.candidates(db, slot, keys, draw(random, 0))
	if len(found) == 0 && err == nil {
		found, err = k.following(db, slot<<object.HashBits, endOfKeys, 1)
	}
	if len(found) == 0 && err == nil {
		found, err = k.following(db, 0, endOfKeys, 1)
	}
	if len(found) == 0 || err != nil {
		return nil, false, err
	}
	return found[draw(random, 1)%uint64(len(found))].name, true, nil
}

// endOfKeys is above the cursor of every key.
const endOfKeys = object.SlotCount << object.HashBits

type candidate struct {
	cursor uint64
	name   []byte
}

// candidates returns up to object.RandomCandidates neighbouring keys of a slot that counts so many keys. The slot's first key follows its last.
func (k *Keyspace) candidates(db uint8, slot uint64, keys int, random uint64) ([]candidate, error) {
	first, end := slot<<object.HashBits, (slot+1)<<object.HashBits
	if keys <= object.RandomCandidates {
		return k.following(db, first, end, keys)
	}
	from := first | random>>(64-object.HashBits)
	found, err := k.following(db, from, end, object.RandomCandidates)
	if err != nil {
		return nil, err
	}
	more, err := k.following(db, first, from, object.RandomCandidates-len(found))
	return append(found, more...), err
}

// following returns up to most keys with the least cursors from one cursor up to another, which is excluded. It sorts them, so that each
// evaluation draws the same key, whichever keys it has locked.
func (k *Keyspace) following(db uint8, from, end uint64, most int) (found []candidate, err error) {
	for count := most; len(found) < most && from < end; count = min(2*count, ScanChunk) {
		from, err = k.Scan(db, from, count, func(name []byte, _ object.Type) int {
			if at := k.source.cursor(object.KeyRef{DB: db, Name: name}); at < end {
				found = append(found, candidate{at, bytes.Clone(name)})
			}
			return 0
		})
		if err != nil || from == 0 {
			break
		}
	}
	slices.SortFunc(found, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.cursor, b.cursor), bytes.Compare(a.name, b.name))
	})
	return found[:min(len(found), most)], err
}

// slotSizes has the number of keys in each slot of a database.
type slotSizes [object.SlotCount]int32

func collectSlotSizes(slots iter.Seq2[uint64, int64]) *slotSizes {
	sizes := new(slotSizes)
	for slot, keys := range slots {
		sizes[slot] = int32(keys)
	}
	return sizes
}

// slotWeights are the slotSizes of a database with the writes of an evaluation so far.
type slotWeights struct {
	sizes   slotSizes
	sum     int64
	changes int           // so many changes were taken into account
	counted map[int]int64 // what each written key counts in sizes: 0 or 1
}

// weigh brings the weights of a database up to date.
func (k *Keyspace) weigh(db uint8) *slotWeights {
	w := k.weights[db]
	if w == nil {
		w = &slotWeights{sizes: *k.source.slotSizes(db), counted: make(map[int]int64)}
		for _, keys := range &w.sizes {
			w.sum += int64(keys)
		}
		if k.weights == nil {
			k.weights = make(map[uint8]*slotWeights)
		}
		k.weights[db] = w
	}
	for s := k.s; w.changes < len(s.m.Changes); w.changes++ {
		i := s.m.Changes[w.changes].Key
		key := s.p.union.Keys[i]
		if key.DB != db {
			continue
		}
		before, known := w.counted[i]
		if !known {
			before = countsOf(&s.v.Keys[i]).Keys
		}
		w.counted[i] = countsOf(s.keys[i].State()).Keys
		size := &w.sizes[k.source.cursor(key)>>object.HashBits]
		delta := max(int32(w.counted[i]-before), -*size) // in a cluster, a deleted key may be newer than the count
		*size += delta
		w.sum += int64(delta)
	}
	return w
}

// draw returns the slot of a random key and its number of keys; zeros if no key is counted.
func (w *slotWeights) draw(random uint64) (slot uint64, keys int) {
	n := int64(random % uint64(max(w.sum, 1)))
	for slot, keys := range &w.sizes {
		if n -= int64(keys); n < 0 {
			return uint64(slot), int(keys)
		}
	}
	return 0, 0
}
