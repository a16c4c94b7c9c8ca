package rowbuffer

import (
	"bytes"
	"encoding/binary"

	"github.com/rondokv/rondo/internal/prefetch"
)

// index finds the last record of a key. A place has the key's hash, and below it where the record is; 0 is empty. The hash also says where
// the search begins, so that the index grows without a look at the records. Nothing is ever taken out.
type index struct {
	places []uint64
	mask   uint32
	count  int

	// Places are entered several at a time. The processor then waits for the memory of all at once, and not for one after the other.
	queue  [queueLen]uint64 // oldest first
	queued int
}

const (
	startPlaces = 1 << 10
	queueLen    = 16
)

// reset empties the index and keeps its memory, unless little of it was needed.
func (x *index) reset() {
	if x.count*8 <= len(x.places) {
		x.places, x.mask = make([]uint64, startPlaces), startPlaces-1
	}
	clear(x.places)
	x.count, x.queued = 0, 0
}

func keyAt(mem *records, at uint32) []byte {
	entry, _ := mem.entry(at)
	return entry[entryHead:][:binary.LittleEndian.Uint32(entry[1:])]
}

func holds(mem *records, at uint32, key []byte) bool { return bytes.Equal(keyAt(mem, at), key) }

// find returns the key's place, or the empty one where it would be.
func (x *index) find(mem *records, hash uint32, key []byte) uint32 {
	for i := hash & x.mask; ; i = (i + 1) & x.mask {
		p := x.places[i]
		if p == 0 || uint32(p>>32) == hash && holds(mem, uint32(p), key) {
			return i
		}
	}
}

// get returns where the last record of a key is, 0 if there is none.
func (x *index) get(mem *records, hash uint32, key []byte) uint32 {
	for i := x.queued - 1; i >= 0; i-- {
		if p := x.queue[i]; uint32(p>>32) == hash && holds(mem, uint32(p), key) {
			return uint32(p)
		}
	}
	return uint32(x.places[x.find(mem, hash, key)])
}

// set makes a record the last one of its key.
func (x *index) set(mem *records, hash, at uint32) {
	x.queue[x.queued] = uint64(hash)<<32 | uint64(at)
	prefetch.At(&x.places[hash&x.mask], 1)
	if x.queued++; x.queued < queueLen {
		return
	}
	for _, p := range &x.queue {
		if was := x.places[uint32(p>>32)&x.mask]; was != 0 && was>>32 == p>>32 {
			prefetch.At(&mem.from(uint32(was))[0], prefetch.Line)
		}
	}
	for _, p := range &x.queue {
		x.enter(mem, p)
	}
	x.queued = 0
}

func (x *index) enter(mem *records, place uint64) {
	i := x.find(mem, uint32(place>>32), keyAt(mem, uint32(place)))
	isNew := x.places[i] == 0
	x.places[i] = place
	if !isNew {
		return
	}
	if x.count++; x.count*4 > len(x.places)*3 {
		x.grow()
	}
}

func (x *index) grow() {
	old := x.places
	x.places = make([]uint64, 2*len(old))
	x.mask = uint32(len(x.places) - 1)
	for _, p := range old {
		if p == 0 {
			continue
		}
		i := uint32(p>>32) & x.mask
		for x.places[i] != 0 {
			i = (i + 1) & x.mask
		}
		x.places[i] = p
	}
}
