package evict

import (
	"math/rand/v2"
	"slices"
	"sort"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// candidate is a key that may be evicted.
type candidate struct {
	key     []byte // engine key of its row
	rk      object.RowKey
	bytes   int64 // its size
	expires int64 // ms since the Unix epoch; 0: never
	expired bool  // the key has, or all its fields have
	rank    int64 // the greater, the sooner it is evicted
}

// candidatesIn returns up to limit keys of [lo, hi), which is in the partition of a slot.
func (s *sampler) candidatesIn(slot object.Slot, lo, hi []byte, limit int) (found []candidate, err error) {
	clears, now := s.o.Node.Tombstones(slot), s.o.Now()
	err = keyspace.ScanKeyRows(s.o.Rows, lo, hi, func(rk object.RowKey, key, row []byte) (bool, error) {
		k := object.KeyState{Database: clears[rk.Ref.DB]}
		if err := k.Row.DecodeRow(row); err != nil || !k.Row.Stored(k.Database) {
			return true, err
		}
		k.Look(now)
		c := candidate{key: slices.Clone(key), bytes: k.Row.Size(k.Database).Total(len(key)), expires: k.ExpireAt(), expired: k.HidesExpired()}
		c.rk, _ = object.ParseRowKey(c.key) // it was parsed before
		var err error
		if k.Stale() {
			c.expired, err = s.fieldsExpired(c.key, &k)
		}
		found = append(found, c)
		return len(found) < limit, err
	})
	return found, err
}

// maxFieldsChecked bounds how many elements of a sampled key are read.
const maxFieldsChecked = 32

// fieldsExpired reports whether all elements of a key have expired. It looks at a few, and says no if there are more.
func (s *sampler) fieldsExpired(key []byte, k *object.KeyState) (expired bool, err error) {
	seen, expired := 0, true
	lo, hi := object.ElementRange(key)
	err = s.o.Rows.Scan(lo, hi, func(_, row []byte) bool {
		var e object.ElementRow
		seen++
		expired = seen <= maxFieldsChecked && e.DecodeRow(row) == nil && !k.Shows(&e)
		return expired
	})
	return expired, err
}

// sampler knows in which slots some of the node's keys are, so that it can draw each with the same chance.
type sampler struct {
	o       *Options
	primary bool          // true for the keys whose primary the node is, false for all other keys
	slots   []object.Slot // ascending
	upto    []int64       // keys in slots[:i+1]
	bytes   int64         // size of these keys
	share   float64       // their part of the size of all keys
}

func (s *sampler) keys() int64 {
	if len(s.upto) == 0 {
		return 0
	}
	return s.upto[len(s.upto)-1]
}

// fill finds out where the keys are now.
func (s *sampler) fill() {
	s.slots, s.upto, s.bytes = s.slots[:0], s.upto[:0], 0
	var dbs []uint8
	for db := range uint8(object.DBCount) {
		if s.o.Counts.Keys(db) > 0 {
			dbs = append(dbs, db)
		}
	}
	var keys, all int64
	for slot := range object.Slot(object.SlotCount) {
		var in keyspace.Tally
		for _, db := range dbs {
			in = in.Plus(s.o.Counts.In(slot, db))
		}
		if all += in.Bytes; in.Keys <= 0 || s.o.Node.IsPrimary(slot) != s.primary {
			continue
		}
		keys, s.bytes = keys+in.Keys, s.bytes+in.Bytes
		s.slots, s.upto = append(s.slots, slot), append(s.upto, keys)
	}
	s.share = float64(s.bytes) / float64(max(1, all))
}

// partitionAt returns the first slot of the partition of slots[at].
func (s *sampler) partitionAt(at int) object.Slot {
	return s.slots[at] - s.slots[at]%object.Slot(s.o.SlotsPerPartition)
}

// partitionRange returns the engine keys between which the rows of the partition are that begins at a slot.
func (s *sampler) partitionRange(first object.Slot) (lo, hi []byte) {
	return object.AppendSlotKey(nil, uint16(first)), object.AppendSlotKey(nil, uint16(first)+uint16(s.o.SlotsPerPartition))
}

// draw returns limit keys that follow each other, from a random one on; fewer if there are no more.
func (s *sampler) draw(limit int) (found []candidate, err error) {
	k := rand.Int64N(s.keys())
	at := sort.Search(len(s.upto), func(i int) bool { return s.upto[i] > k })
	begin := object.AppendScanKey(nil, s.slots[at], 0, rand.Uint64N(1<<object.HashBits))
	first := s.partitionAt(at)
	lo, hi := s.partitionRange(first)
	if found, err = s.candidatesIn(first, begin, hi, limit); err != nil {
		return found, err
	}
	for i := first; len(found) < limit; {
		for at < len(s.slots) && s.partitionAt(at) == i { // partitions have one primary each
			at++
		}
		at %= len(s.slots)
		if i = s.partitionAt(at); i == first { // once round
			rest, err := s.candidatesIn(first, lo, begin, limit-len(found))
			return append(found, rest...), err
		}
		from, to := s.partitionRange(i)
		more, err := s.candidatesIn(i, from, to, limit-len(found))
		if found = append(found, more...); err != nil {
			return found, err
		}
	}
	return found, nil
}
