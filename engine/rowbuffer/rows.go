package rowbuffer

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/internal/prefetch"
)

// Slots is how many chains there are.
const Slots = 2048

const (
	unit      = 8 // records begin at multiples of it
	linkLen   = 8 // prev and len
	entryHead = 5 // kind and keyLen

	// writeAhead is how much memory is prefetched for the next record.
	writeAhead = 4 * prefetch.Line
)

// Kinds of entries.
const (
	kindSet byte = iota + 1
	kindRemove
)

// recordSize returns how much room a write needs.
func recordSize(key, row []byte) int {
	return (linkLen + entryHead + len(key) + len(row) + unit - 1) &^ (unit - 1)
}

// Rows is writes in the order in which they came.
type Rows struct {
	pool  *Pool
	mem   records
	room  []byte // the rest of the last chunk
	next  uint32 // the place of room
	last  uint32 // the place of the last record
	size  int
	loose int // 1 + the slot whose chain the last record has yet to join; 0: it has
	long  int // 1 + a slot whose chain has become long; 0: none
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
	at     uint32 // above the places of earlier records, not above those of later ones
}

// New returns Rows that take their memory from a pool. Reset gives it back.
func New(pool *Pool) *Rows {
	r := &Rows{pool: pool}
	r.Reset()
	return r
}

// Reset forgets all records.
func (r *Rows) Reset() {
	for _, c := range r.mem.chunks {
		r.pool.put(c)
	}
	r.index.reset()
	*r = Rows{pool: r.pool, mem: records{shift: r.pool.shift}, index: r.index}
}

// Size returns how many bytes of the pool the records take.
func (r *Rows) Size() int { return r.size }

// place makes room for a record of n bytes, which becomes the last record.
func (r *Rows) place(n int) (b []byte) {
	if len(r.room) < n {
		c := r.pool.get(n)
		r.mem.chunks = append(r.mem.chunks, c)
		r.size += len(c.bytes)
		r.room, r.next = c.bytes, uint32(len(r.mem.chunks))<<r.mem.shift
	}
	b, r.room = r.room[:n], r.room[n:]
	r.last, r.next = r.next, r.next+uint32(n/unit)
	if len(r.room) > writeAhead {
		prefetch.At(&r.room[0], writeAhead)
	}
	return b
}

// Removals returns how many ranges were removed.
func (r *Rows) Removals() int { return len(r.gone) }

// Add adds a write, a nil row being a removal, and returns its entry. hash is the key's, slot its chain's.
func (r *Rows) Add(slot int, hash uint32, key, row []byte) (entry []byte) {
	entry = r.AddUnindexed(slot, key, row)
	r.index.set(&r.mem, hash, r.last)
	return entry
}

// AddUnindexed is Add for a key that Find is never asked for. Only the slot's chain has the write.
func (r *Rows) AddUnindexed(slot int, key, row []byte) (entry []byte) {
	r.link()
	b := r.place(recordSize(key, row))
	n := entryHead + len(key) + len(row)
	r.loose = slot + 1
	prefetch.At(&r.heads[slot], 1)
	binary.LittleEndian.PutUint32(b[4:], uint32(n))
	entry = b[linkLen : linkLen+n : linkLen+n]
	entry[0] = kindSet
	if row == nil {
		entry[0] = kindRemove
	}
	binary.LittleEndian.PutUint32(entry[1:], uint32(len(key)))
	copy(entry[entryHead:], key)
	copy(entry[entryHead+len(key):], row)
	return entry
}

// Found says what Rows knows of a key.
type Found uint8

// Results of Find.
const (
	Unknown Found = iota // nothing: older writes decide
	Removed
	Set
)

// Find returns the last write of a key. The row must not be changed, and is valid until Reset.
func (r *Rows) Find(hash uint32, key []byte) ([]byte, Found) {
	at := r.index.get(&r.mem, hash, key)
	if r.Hides(key, at) {
		return nil, Removed
	}
	if at == 0 {
		return nil, Unknown
	}
	entry, _ := r.mem.entry(at)
	if entry[0] == kindRemove {
		return nil, Removed
	}
	return entry[entryHead+len(key):], Set
}

// Prefetch says that a key with this hash will be looked for soon.
func (r *Rows) Prefetch(hash uint32) { prefetch.At(&r.index.places[hash&r.index.mask], 1) }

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
	r.gone = append(r.gone, removal{bytes.Clone(lo), bytes.Clone(hi), r.last + 1})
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
