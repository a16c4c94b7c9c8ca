package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/internal/logfilter"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// drainer sorts the rows of one slot after the other.
type drainer struct {
	s     *Store
	own   *sorter      // lends the memory
	rows  []drainedRow // the last write of a key before the earlier ones
	order []sortedRow
	b     *pebble.Batch // nil: none
	keeps bool          // Pebble does not get b
	size  int           // of the next batch
	err   error
}

type drainedRow struct {
	key, row []byte
}

// newDrainer uses the memory of a chain's sorter, which must be held.
func (s *Store) newDrainer(chain int) *drainer {
	own := s.buffer.sorters.of(chain)
	return &drainer{s: s, own: own, rows: own.rows, order: own.order}
}

// end gives the memory for rows back.
func (d *drainer) end() { d.own.rows, d.own.order = d.rows[:0], d.order }

// The records of a chain are scattered, and each names the next. So several chains are walked in step before their turn: the processor then
// waits for the memory of all at once.
const (
	chainsAhead  = 8
	recordsAhead = 128 // of each: more would not stay in its cache
)

func prefetchChains(chains []chain) {
	var ahead [chainsAhead]rowbuffer.Chain
	for i := range min(len(chains), chainsAhead) {
		ahead[i] = chains[i].records
	}
	for step, more := 0, len(chains) > 1; more && step < recordsAhead; step++ {
		more = false
		for i := range ahead {
			if c := &ahead[i]; !c.Empty() {
				c.Next()
				more = true
			}
		}
	}
}

// sortAll adds the rows of all chains, slot by slot. It returns how many chains Pebble has for sure.
func (d *drainer) sortAll(chains []chain) (done int) {
	for i, c := range chains {
		if d.err != nil {
			break
		}
		if i%chainsAhead == 0 {
			prefetchChains(chains[i:])
		}
		d.add(c)
		if i+1 == len(chains) || chains[i+1].slot != c.slot {
			if d.slot(c.slot); (d.b == nil || d.b.Empty()) && d.err == nil {
				done = i + 1
			}
		}
	}
	return done
}

// add adds the rows of a chain, but for those that are hidden. Then all earlier writes of their keys are, too.
func (d *drainer) add(c chain) {
	for !c.records.Empty() && d.err == nil {
		var r drainedRow
		entry, at := c.records.Next()
		if r.key, r.row, d.err = rowbuffer.ParseEntry(entry); d.err == nil && !c.hides(r.key, at) {
			if len(d.rows) == cap(d.rows) { // append grows a long slice by only a quarter
				d.rows = slices.Grow(d.rows, len(d.rows))
			}
			d.rows = append(d.rows, r)
		}
	}
}

// slot adds the last write of each key to the batch.
func (d *drainer) slot(slot int) {
	d.sort()
	d.note(slot)
	for _, o := range d.order {
		if d.b == nil {
			d.b = d.s.db.NewBatchWithSize(d.size)
			d.err = errors.Join(d.err, logfilter.Mark(d.b)) // the log has these rows as entries
		}
		r := &d.rows[o.row]
		if r.row == nil {
			d.err = errors.Join(d.err, d.delete(r.key))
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

// sort puts the last write of each key into order.
func (d *drainer) sort() {
	d.order = slices.Grow(d.order[:0], len(d.rows))
	for i := range d.rows {
		var b [8]byte
		if key := d.rows[i].key; object.IsSide(key) {
			copy(b[:], key[1:]) // the chain has several slots
		} else if len(key) > 3 {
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
}

// note adds the keys of key rows to those that Pebble has. Removals of others are left out.
func (d *drainer) note(slot int) {
	w := &d.s.buffer
	p := w.parts.of(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	d.order = slices.DeleteFunc(d.order, func(o sortedRow) bool {
		r := &d.rows[o.row]
		if !layout.IsKeyRow(r.key) {
			return false
		}
		k, hash := w.known[slot], w.hash(r.key)
		if r.row == nil {
			return k.lacks(hash)
		}
		k.add(hash)
		w.setKnownLocked(slot, k)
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
		d.err = d.s.fs.CanCreate() // the batch may need a new log, which Pebble would wait for with all writes locked
	}
	if d.err == nil {
		d.err = d.s.applyBatch(b)
	}
	d.err = errors.Join(d.err, d.s.buffer.recycleBatch(b))
	if many {
		d.size = drainBytes + drainBytes/4
		runtime.Gosched()
	}
}

// delete adds a deletion to the batch. With a tier, the deletion of a data row claims to free nothing. Pebble would otherwise rewrite
// a remote level as soon as a tenth of it is dead.
func (d *drainer) delete(key []byte) error {
	if d.s.tiering.on() && !object.IsSide(key) {
		return d.b.DeleteSized(key, 0, nil)
	}
	return d.b.Delete(key, nil)
}
