package evict

import (
	"bytes"
	"math/rand/v2"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
)

// maxStretches limits the stretches of all groups, roughly. With more keys, a stretch takes several draws.
const maxStretches = 1 << 14

// stretch is a range of a group's entries in the expiry index. For keys without an expiry it is a range of rows, and At is unused.
//
// Neighbours in the store are alike: entries have the same age, and rows have the same hash tag. A single cursor would offer only new keys, or
// only hot keys, for a long time. So a group is divided into stretches with equally many keys, which are read in random order.
type stretch struct{ from, until inventory.Entry }

// drawStored offers the next keys of a random stretch of a group.
func (s *sampler) drawStored(g group, keys int64, run int, offer offerFunc) (err error) {
	left, step := s.stretches[g], max(int64(run), s.keys()/maxStretches)
	switch {
	case len(left) > 0:
	case !g.expiring:
		left = s.divideRows(g, step)
	case keys <= step:
		left = []stretch{{until: inventory.Entry{At: inventory.Never}}}
	default:
		left, err = s.divideIndex(g, step)
	}
	if len(left) == 0 {
		return err
	}
	book, picked := s.book(g.expiring).Load(), &left[rand.IntN(len(left))]
	read, done := s.readRows, true
	if g.expiring {
		read = s.readIndex
	}
	err = read(g.first, *picked, func(e inventory.Entry) bool {
		if s.o.spares(e.Row) {
			return true
		}
		if run--; run < 0 {
			picked.from, done = inventory.Entry{At: e.At, Row: bytes.Clone(e.Row)}, false
			return false
		}
		book.add(e.Row)
		offer(e.Row, e.At)
		return true
	})
	if done { // also after an error, so that damage hides no other stretch
		last := len(left) - 1
		*picked, left[last] = left[last], stretch{}
		left = left[:last]
	}
	if s.stretches == nil {
		s.stretches = make(map[group][]stretch)
	}
	s.stretches[g] = left
	return err
}

// readIndex calls fn with the keys of a stretch of the expiry index, until fn returns false.
func (s *sampler) readIndex(first object.Slot, in stretch, fn func(inventory.Entry) bool) error {
	return inventory.Entries(s.o.Rows, first, in.from, in.until, func(e inventory.Entry) bool {
		if len(e.Row) <= object.ScanKeyLen || object.KeyRowLen(e.Row) != 0 { // a hash field
			return true
		}
		slot, db, _ := object.ParseScanKey(e.Row)
		return s.o.Counts.In(slot, db).Expires <= 0 || fn(e) // entries outlast a flush for a while
	})
}

// readRows calls fn with the keys without an expiry in a stretch of rows, until fn returns false.
func (s *sampler) readRows(first object.Slot, in stretch, fn func(inventory.Entry) bool) error {
	clears := s.o.Node.Tombstones(first)
	return keyspace.ScanKeyRows(s.o.Rows, in.from.Row, in.until.Row, func(rk object.RowKey, key, row []byte) (bool, error) {
		k := object.KeyState{Database: clears.Of(rk.Ref.DB)}
		if err := k.Row.DecodeRow(row); err != nil || !k.Row.Stored(k.Database) || k.ExpiresEver() {
			return true, err
		}
		return fn(inventory.Entry{Row: key}), nil
	})
}

// divideIndex reads a partition's index, and divides it into stretches of step keys. After an error it returns the stretches before the damage.
// The last stretch excludes later entries: it would otherwise be the last to end, and offer only new keys meanwhile.
func (s *sampler) divideIndex(g group, step int64) (all []stretch, err error) {
	book, keys := s.book(true).Load(), int64(0)
	err = s.readIndex(g.first, stretch{until: inventory.Entry{At: inventory.Never}}, func(e inventory.Entry) bool {
		book.add(e.Row)
		if keys%step == 0 {
			all = append(all, stretch{from: inventory.Entry{At: e.At, Row: bytes.Clone(e.Row)}})
		}
		keys++
		until := &all[len(all)-1].until
		until.At, until.Row = e.At, append(append(until.Row[:0], e.Row...), 0)
		return true
	})
	return all, err
}

// divideRows divides a partition into stretches of about step keys without an expiry. Key hashes are uniform, so the counts suffice.
// It leaves out the databases of a slot in which all keys have an expiry.
func (s *sampler) divideRows(g group, step int64) (all []stretch) {
	spare := int64(0) // keys that the last stretch can still take
	for slot := g.first; slot < s.end(g.first); slot++ {
		for _, db := range s.dbs {
			in := s.o.Counts.In(slot, db)
			keys := g.of(in)
			if keys <= 0 {
				if in.Keys > 0 {
					spare = 0
				}
				continue
			}
			if spare -= keys; spare < 0 {
				pieces := (keys + step - 1) / step
				for i := range pieces {
					from := inventory.Entry{Row: object.AppendScanKey(nil, slot, db, uint64(1<<object.HashBits/pieces*i))}
					if i > 0 {
						all[len(all)-1].until = from
					}
					all = append(all, stretch{from: from})
				}
				spare = step - keys
			}
			all[len(all)-1].until.Row = object.AppendDatabaseKey(nil, slot, db+1)
		}
	}
	return all
}
