package rowbuffer

import (
	"encoding/binary"

	"github.com/rondokv/rondo/internal/prefetch"
)

// records finds records by their places. A place is the number of a chunk, from 1 on, and below it the unit at which the record begins
// there. So later records have greater places, and 0 is none.
type records struct {
	chunks []chunk
	shift  uint8
}

// from returns the rest of a chunk from a record on.
func (m *records) from(at uint32) []byte {
	return m.chunks[at>>m.shift-1].bytes[at&(1<<m.shift-1)*unit:]
}

// entry returns the entry of a record, and the place of the one before it in its chain.
func (m *records) entry(at uint32) (entry []byte, prev uint32) {
	b := m.from(at)
	n := binary.LittleEndian.Uint32(b[4:])
	return b[linkLen : linkLen+n : linkLen+n], binary.LittleEndian.Uint32(b)
}

// Chain is records of one slot, the last one first. It may be read while its Rows take more, until Reset.
type Chain struct {
	mem records
	at  uint32
}

// Empty reports whether no record is left.
func (c *Chain) Empty() bool { return c.at == 0 }

// Next returns the entry and the place of a record, and prefetches the one before it. REQUIRES: the chain is not empty.
func (c *Chain) Next() (entry []byte, at uint32) {
	at = c.at
	if entry, c.at = c.mem.entry(at); c.at != 0 {
		prefetch.At(&c.mem.from(c.at)[0], 4*prefetch.Line)
	}
	return entry, at
}

// Take empties a slot's chain, and returns it.
func (r *Rows) Take(slot int) Chain {
	r.link()
	c := Chain{r.mem, r.heads[slot].last}
	r.heads[slot] = head{}
	return c
}

// link lets the last record join its chain. Add leaves that to the next call, by when the chain's head has come from memory.
func (r *Rows) link() {
	if r.loose == 0 {
		return
	}
	h := &r.heads[r.loose-1]
	binary.LittleEndian.PutUint32(r.mem.from(r.last), h.last)
	if h.last, h.count = r.last, h.count+1; h.count%longChain == 0 {
		r.long = r.loose
	}
	r.loose = 0
}

// longChain is how many records of a slot should be sorted soon: who reads the slot in order waits meanwhile.
const longChain = 2048

// Long reports a slot whose chain has become long since the last call.
func (r *Rows) Long() (slot int, ok bool) {
	slot, r.long = r.long-1, 0
	return slot, slot >= 0
}

// Restore undoes Take: the records come back before those that were added since. REQUIRES: nobody reads the slot's chain.
func (r *Rows) Restore(slot int, c Chain) {
	r.link()
	first := r.heads[slot].last
	if first == 0 {
		r.heads[slot].last = c.at
		return
	}
	for {
		_, before := r.mem.entry(first)
		if before == 0 {
			binary.LittleEndian.PutUint32(r.mem.from(first), c.at)
			return
		}
		first = before
	}
}
