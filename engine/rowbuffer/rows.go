package rowbuffer

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/engine/offheap"
	"github.com/rondokv/rondo/engine/prefetch"
)

// Slots is how many chains there are.
const Slots = 16384

const (
	unit      = 8 // records begin at multiples of it
	linkLen   = 8 // prev and len
	entryHead = 5 // kind and keyLen
)

// Kinds of entries.
const (
	kindSet byte = iota + 1
	kindRemove
)

// EntrySize returns how much room a write needs.
func EntrySize(key, row []byte) int {
	return (linkLen + entryHead + len(key) + len(row) + unit - 1) &^ (unit - 1)
}

// Rows is a bounded amount of writes.
type Rows struct {
	mem   []byte
	used  int
	index index
	heads [Slots]head
	gone  []removal
}

// head is the end of a slot's chain.
type head struct {
	last  uint32 // place of the last record that was not taken, 0: none
	count uint32 // about how many there are
}

// removal is the removal of a range.
type removal struct {
	lo, hi []byte
	at     uint32 // place of the next record
}

// New returns Rows with room for size bytes of records. Free gives it back.
func New(size int) *Rows {
	r := &Rows{mem: offheap.Allocate(unit + size)}
	r.Reset()
	return r
}

// Free gives the memory back.
func (r *Rows) Free() {
	offheap.Release(r.mem)
	r.mem = nil
}

// Reset forgets all records.
func (r *Rows) Reset() {
	r.used = unit // place 0 is none
	r.index.reset()
	r.heads = [Slots]head{}
	r.gone = nil
}

// Room returns how many bytes of records can be added, by EntrySize.
func (r *Rows) Room() int { return len(r.mem) - r.used }

// Size returns how many bytes of records there can be.
func (r *Rows) Size() int { return len(r.mem) - unit }

// Empty reports whether nothing was added.
func (r *Rows) Empty() bool { return r.used == unit && len(r.gone) == 0 }

// Removals returns how many ranges were removed.
func (r *Rows) Removals() int { return len(r.gone) }

// Add adds a write, a nil row being a removal, and returns its entry. hash is the key's, slot its chain's. REQUIRES: there is room.
func (r *Rows) Add(slot int, hash uint32, key, row []byte) (entry []byte) {
	at := uint32(r.used / unit)
	b := r.mem[r.used:]
	n := entryHead + len(key) + len(row)
	h := &r.heads[slot]
	binary.LittleEndian.PutUint32(b, h.last)
	binary.LittleEndian.PutUint32(b[4:], uint32(n))
	entry = b[linkLen : linkLen+n : linkLen+n]
	entry[0] = kindSet
	if row == nil {
		entry[0] = kindRemove
	}
	binary.LittleEndian.PutUint32(entry[1:], uint32(len(key)))
	copy(entry[entryHead:], key)
	copy(entry[entryHead+len(key):], row)
	r.used += EntrySize(key, row)
	h.last = at
	h.count++
	r.index.set(r.mem, hash, at)
	return entry
}

// Take empties a slot's chain. The records are read by Next, from the last one back.
func (r *Rows) Take(slot int) (last uint32) {
	last = r.heads[slot].last
	r.heads[slot] = head{}
	return last
}

// Count returns about how many records a slot's chain has.
func (r *Rows) Count(slot int) int { return int(r.heads[slot].count) }

// Restore undoes Take: the records come back before those that were added since. REQUIRES: nobody reads the slot's chain.
func (r *Rows) Restore(slot int, last uint32) {
	first := r.heads[slot].last
	if first == 0 {
		r.heads[slot].last = last
		return
	}
	for {
		_, before := entryAt(r.mem, first)
		if before == 0 {
			binary.LittleEndian.PutUint32(r.mem[int(first)*unit:], last)
			return
		}
		first = before
	}
}

// Next returns the entry of a record of a chain, and the record before it, 0 at the chain's beginning.
func (r *Rows) Next(at uint32) (entry []byte, before uint32) { return entryAt(r.mem, at) }

// Prefetch says that a record will be read soon.
func (r *Rows) Prefetch(at uint32) { prefetch.At(&r.mem[int(at)*unit], 4*prefetch.Line) }

// entryAt returns the entry of a record, and the place of the one before it in its chain.
func entryAt(mem []byte, at uint32) (entry []byte, prev uint32) {
	b := mem[int(at)*unit:]
	n := binary.LittleEndian.Uint32(b[4:])
	return b[linkLen : linkLen+n : linkLen+n], binary.LittleEndian.Uint32(b)
}

// Found says what Rows knows of a key.
type Found uint8

// Results of Find.
const (
	Unknown Found = iota // nothing: older writes decide
	Removed
	Set
)

// Find returns the last write of a key. The row must not be changed, and is valid until Reset or Free.
func (r *Rows) Find(hash uint32, key []byte) ([]byte, Found) {
	at := r.index.get(r.mem, hash, key)
	if r.Hides(key, at) {
		return nil, Removed
	}
	if at == 0 {
		return nil, Unknown
	}
	entry, _ := entryAt(r.mem, at)
	if entry[0] == kindRemove {
		return nil, Removed
	}
	return entry[entryHead+len(key):], Set
}

// Hides reports whether the range of a key was removed after a record, or at all for record 0.
func (r *Rows) Hides(key []byte, at uint32) bool {
	for i := range r.gone {
		if g := &r.gone[i]; g.at > at && bytes.Compare(key, g.lo) >= 0 && bytes.Compare(key, g.hi) < 0 {
			return true
		}
	}
	return false
}

// RemoveRange hides the keys in [lo, hi) that were written before, here or elsewhere. Their records stay in the chains.
func (r *Rows) RemoveRange(lo, hi []byte) {
	r.gone = append(r.gone, removal{bytes.Clone(lo), bytes.Clone(hi), uint32(r.used / unit)})
}

// ErrEntry reports bytes that are no entry.
var ErrEntry = errors.New("rowbuffer: not an entry")

// ParseEntry takes an entry apart.
func ParseEntry(b []byte) (key, row []byte, err error) {
	if len(b) < entryHead || b[0] != kindSet && b[0] != kindRemove {
		return nil, nil, ErrEntry
	}
	n := binary.LittleEndian.Uint32(b[1:])
	if uint64(n) > uint64(len(b)-entryHead) || b[0] == kindRemove && int(n) != len(b)-entryHead {
		return nil, nil, ErrEntry
	}
	key, row = b[entryHead:entryHead+n], b[entryHead+n:]
	if b[0] == kindRemove {
		row = nil
	}
	return key, row, nil
}
