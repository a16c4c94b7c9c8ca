package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/rowbuffer"
)

// drainer sorts the rows of one slot after the other.
type drainer struct {
	s     *Store
	gens  []*generation // a later one has no removals, since moving is held
	rows  []drainedRow  // the last write of a key before the earlier ones
	order []sortedRow
	b     *pebble.Batch // nil: none
	keeps bool          // Pebble does not get b
	size  int           // of the next batch
	err   error
}

type drainedRow struct {
	key, row []byte
	gen      int
	at       uint32
}

func (s *Store) newDrainer(gens []*generation) *drainer {
	return &drainer{s: s, gens: gens, rows: s.buffer.rows, order: s.buffer.order}
}

// end gives the memory for rows back.
func (d *drainer) end() { d.s.buffer.rows, d.s.buffer.order = d.rows[:0], d.order }

// chainsAhead is how many chains before its turn the last record of one is prefetched. Most chains have one or two.
const chainsAhead = 4

// sortAll adds the rows of all chains, slot by slot. It returns how many chains Pebble has for sure.
func (d *drainer) sortAll(chains []chain) (done int) {
	for i, c := range chains {
		if d.err != nil {
			break
		}
		if i+chainsAhead < len(chains) {
			next := chains[i+chainsAhead]
			d.gens[next.gen].rows.Prefetch(next.last)
		}
		rows := d.gens[c.gen].rows
		for at := c.last; at != 0; {
			entry, before := rows.Next(at)
			d.add(c.gen, at, entry)
			at = before
		}
		if i+1 == len(chains) || chains[i+1].slot != c.slot {
			if d.slot(); (d.b == nil || d.b.Empty()) && d.err == nil {
				done = i + 1
			}
		}
	}
	return done
}

func (d *drainer) add(gen int, at uint32, entry []byte) {
	key, row, err := rowbuffer.ParseEntry(entry)
	d.err = errors.Join(d.err, err)
	d.rows = append(d.rows, drainedRow{key, row, gen, at})
}

// hidden reports whether the row's range was removed after it was written.
func (d *drainer) hidden(r *drainedRow) bool {
	for i := r.gen; i < len(d.gens); i++ {
		at := uint32(0)
		if i == r.gen {
			at = r.at
		}
		if d.gens[i].rows.Hides(r.key, at) {
			return true
		}
	}
	return false
}

// slot adds the last write of each key to the batch.
func (d *drainer) slot() {
	d.sort()
	d.note()
	for _, o := range d.order {
		if d.b == nil {
			d.b = d.s.db.NewBatchWithSize(d.size)
		}
		r := &d.rows[o.row]
		if r.row == nil {
			d.err = errors.Join(d.err, d.b.Delete(r.key, nil))
		} else {
			d.err = errors.Join(d.err, d.b.Set(r.key, r.row, nil))
		}
		if d.b.Len() >= drainBytes && !d.keeps {
			d.apply()
		}
	}
	d.rows = d.rows[:0]
}

// sortedRow stands for a row while a slot is sorted: most rows of a slot differ in begins.
type sortedRow struct {
	begins uint64 // eight bytes of the key behind the slot, zeros where it is shorter
	row    uint32 // in rows
}

// sort puts the last write of each key into order, but for rows that are hidden.
func (d *drainer) sort() {
	d.order = d.order[:0]
	for i := range d.rows {
		var b [8]byte
		if key := d.rows[i].key; len(key) > 3 {
			copy(b[:], key[3:])
		}
		d.order = append(d.order, sortedRow{binary.BigEndian.Uint64(b[:]), uint32(i)})
	}
	slices.SortFunc(d.order, func(a, b sortedRow) int {
		if a.begins != b.begins {
			return cmp.Compare(a.begins, b.begins)
		}
		if c := bytes.Compare(d.rows[a.row].key, d.rows[b.row].key); c != 0 {
			return c
		}
		return cmp.Compare(a.row, b.row)
	})
	d.order = slices.CompactFunc(d.order, func(a, b sortedRow) bool {
		return a.begins == b.begins && bytes.Equal(d.rows[a.row].key, d.rows[b.row].key)
	})
	d.order = slices.DeleteFunc(d.order, func(o sortedRow) bool { return d.hidden(&d.rows[o.row]) })
}

// note adds the keys of key rows to those that Pebble has. Removals of others are left out.
func (d *drainer) note() {
	w := &d.s.buffer
	w.mu.Lock()
	defer w.mu.Unlock()
	d.order = slices.DeleteFunc(d.order, func(o sortedRow) bool {
		r := &d.rows[o.row]
		if !isKeyRow(r.key) {
			return false
		}
		k, hash := &w.known[bufferSlot(r.key)], w.hash(r.key)
		if r.row == nil {
			return k.lacks(hash)
		}
		k.add(hash)
		return false
	})
}

// apply gives Pebble the batch, if there is one.
func (d *drainer) apply() {
	b := d.b
	if b == nil {
		return
	}
	d.b = nil
	many := b.Len() >= drainBytes
	if d.err == nil {
		d.err = d.s.fs.making.refuses() // the batch may need a new log, which Pebble would wait for with all writes locked
	}
	if d.err == nil && !b.Empty() {
		d.err = d.s.applyAfterPending(b)
	}
	d.err = errors.Join(d.err, d.s.buffer.recycleBatch(b))
	if many {
		d.size = drainBytes + drainBytes/4
		runtime.Gosched()
	}
}
