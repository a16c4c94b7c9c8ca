package rowcache

import (
	"bytes"
	"math"
	"sync"

	"github.com/rondokv/rondo/internal/offheap"
)

const (
	maxRef     = 3
	windowPart = 10
	// A row that is more than this part of the window, or more than maxRecord bytes with its key, is not kept.
	maxWindowPart = 4
	maxRecord     = 64 << 10
	// slackPart: a record may have one part of so many more room than it needs, so that a row which grows or shrinks mostly stays in place.
	slackPart = 4
	// smallRecord: up to so many units a record gets no such room. It is mostly a string that has got an expiry, and grows no further.
	smallRecord = 16
	// headroom is how many bytes a new row can grow in place at least. When it is first overwritten it gains the time of the write that it replaces.
	headroom = 8
	// maxSweep bounds how far the main clock is turned for one victim.
	maxSweep   = 32
	startSlots = 64
)

type shard struct {
	mu       sync.Mutex
	removals *removals // of the cache

	// Guarded by mu.
	index        []uint64
	mask         uint32
	count        int
	window, main ring
	annexes      []ring // of one size; see Loan
	filling      int    // the ring that takes rows until the shard is full; see mainOrAnnex
	largest      uint32 // units of a record
	warm         bool   // half full once: the sketch is kept
	full         bool   // a row had to make room since the last annex came
	sketch       sketch
	scratch      []byte

	hits, misses int64

	_ [64]byte // keeps neighbours' mutexes off this line
}

func (s *shard) init(mem []byte) {
	units := uint64(len(mem) / unit)
	window := units / windowPart
	s.window = ring{mem: mem[:window*unit], units: window}
	s.main = ring{mem: mem[window*unit:], base: uint32(window), units: units - window}
	s.largest = uint32(min(window/maxWindowPart, maxRecord/unit))
	s.clear()
}

func (s *shard) clear() {
	offheap.ReleaseWords(s.index)
	s.index = offheap.Words(startSlots)
	s.mask = startSlots - 1
	s.count = 0
	for q := range s.rings {
		q.clear()
	}
	s.warm, s.full, s.filling = false, false, 0
	s.sketch = sketch{}
	s.sketch.grow(startSlots)
}

func (s *shard) close() {
	s.clear()
	s.window, s.main, s.largest = ring{}, ring{}, 0
}

func slotOf(tag, loc uint32) uint64 { return uint64(tag)<<32 | uint64(loc) }

// ringAt returns the ring that holds a location, and the place within it.
func (s *shard) ringAt(loc uint32) (*ring, uint64) {
	if len(s.annexes) > 0 && loc-1 >= s.annexes[0].base {
		q := &s.annexes[(loc-1-s.annexes[0].base)/uint32(s.annexes[0].units)]
		return q, uint64(loc - 1 - q.base)
	}
	if loc-1 >= s.main.base {
		return &s.main, uint64(loc - 1 - s.main.base)
	}
	return &s.window, uint64(loc - 1)
}

func (q *ring) location(place uint64) uint32 { return q.base + uint32(place) + 1 }

func (s *shard) record(loc uint32) record {
	q, place := s.ringAt(loc)
	return q.at(place)
}

// find returns the index slot of key.
func (s *shard) find(tag uint32, key []byte) (i uint32, ok bool) {
	for i = tag & s.mask; ; i = (i + 1) & s.mask {
		slot := s.index[i]
		if slot == 0 {
			return 0, false
		}
		if uint32(slot>>32) == tag && bytes.Equal(s.record(uint32(slot)).key(), key) {
			return i, true
		}
	}
}

func (s *shard) has(tag uint32, key []byte) bool {
	_, ok := s.find(tag, key)
	return ok
}

func (s *shard) get(dst []byte, tag uint32, key []byte) ([]byte, bool) {
	if s.warm {
		s.sketch.add(tag)
	}
	i, ok := s.find(tag, key)
	if !ok {
		s.misses++
		return dst, false
	}
	r := s.record(uint32(s.index[i]))
	if s.removals.covers(r) {
		s.drop(i)
		s.misses++
		return dst, false
	}
	s.hits++
	if n := r.ref(); n < maxRef {
		r.setRef(n + 1)
	}
	if r.absent() {
		return nil, true
	}
	return append(dst, r.row()...), true
}

func (s *shard) put(tag uint32, key, row []byte) {
	i, ok := s.find(tag, key)
	if len(key) > math.MaxUint16 || len(key)+len(row) > maxRecord || unitsOf(key, row) > s.largest {
		if ok {
			s.drop(i)
		}
		return
	}
	n := unitsOf(key, row)
	q := &s.window
	if ok {
		loc := uint32(s.index[i])
		r := s.record(loc)
		if n <= r.units() && r.units() <= n+max(n/slackPart, 1) {
			r.setRow(row)
			r.setSince(s.removals.latest.Load())
			return
		}
		if n > r.units() && n > smallRecord {
			n = min(n+n/slackPart, s.largest)
		}
		if loc-1 >= s.main.base {
			q = &s.main // it was let in before
		}
		s.drop(i)
	} else {
		n = min(unitsFor(len(key)+len(row)+headroom), s.largest)
		if s.warm {
			s.sketch.add(tag)
		}
		if s.full && len(row) >= largeRow && s.losesToVictim(tag, n) {
			return
		}
	}
	for {
		if r, place, ok := q.push(n); ok {
			r.fill(tag, n, key, row)
			r.setSince(s.removals.latest.Load())
			s.indexAdd(tag, q.location(place))
			break
		}
		if q == &s.window {
			s.leaveWindow()
		} else {
			s.evict(q)
		}
	}
	if !s.warm && (s.window.used()+s.main.used())*2 > s.window.units+s.main.units {
		s.warm = true
		s.sketch.grow(len(s.index))
	}
	if !ok && s.full {
		s.prefetchOldest()
	}
	if ok && !s.warm {
		s.compact(q, n)
	}
}

// largeRow is the length from which a row must earn its place before it enters the window. Most rows are read once, and the copy of a
// large row costs more than the test.
const largeRow = 4 << 10

// losesToVictim reports whether a new record of n units would replace a row of the main ring that was seen at least as often.
func (s *shard) losesToVictim(tag, n uint32) bool {
	q := s.ringFor(tag)
	v, ok := s.victim(q)
	return ok && q.used()+2*uint64(n) > q.units && s.sketch.count(tag) <= s.sketch.count(v.tag())
}

// leaveWindow takes the oldest record out of the window, into the main ring if it has been seen more often than what would
// have to go there. REQUIRES: the window is not empty.
func (s *shard) leaveWindow() {
	r, place := s.window.oldest()
	s.window.pop(r)
	if !r.live() {
		return
	}
	from := s.window.location(place)
	if s.removals.covers(r) {
		s.forget(r, from)
		return
	}
	if !s.full && s.fillUnused(r, from) {
		return
	}
	q := s.ringFor(r.tag())
	for q.used() > 0 {
		if s.moved(q, r, from, 0) {
			return
		}
		v, ok := s.victim(q)
		if !ok {
			continue
		}
		s.full = true
		if s.sketch.count(r.tag()) <= s.sketch.count(v.tag()) {
			s.forget(r, from)
			return
		}
		s.evict(q)
	}
	if !s.moved(q, r, from, 0) {
		s.forget(r, from)
	}
}

// moved copies r, which has just left a ring, to the head of q with that reference count. It reports false if q has no room.
func (s *shard) moved(q *ring, r record, from uint32, ref uint8) bool {
	to, place, ok := q.push(r.units())
	if !ok {
		return false
	}
	copy(to, r)
	to.setRef(ref)
	s.index[s.slotAt(r.tag(), from)] = slotOf(r.tag(), q.location(place))
	return true
}

// victim turns the clock of a ring to the next record that was not hit since it last came by; false when the ring ran empty on
// the way.
func (s *shard) victim(q *ring) (record, bool) {
	for range maxSweep {
		if q.used() == 0 {
			return nil, false
		}
		r, place := q.oldest()
		gone := r.live() && s.removals.covers(r)
		if r.live() && !gone && r.ref() == 0 {
			return r, true
		}
		q.pop(r)
		switch {
		case gone:
			s.forget(r, q.location(place))
		case r.live():
			s.again(q, r, place, r.ref()-1)
		}
	}
	if q.used() == 0 {
		return nil, false
	}
	r, _ := q.oldest()
	return r, true
}

// again puts a record that has just left a ring's tail back at its head, with that reference count. The two places may overlap.
func (s *shard) again(q *ring, r record, place uint64, ref uint8) {
	from := q.location(place)
	s.scratch = append(s.scratch[:0], r...)
	if !s.moved(q, s.scratch, from, ref) { // padding took the room
		s.forget(s.scratch, from)
	}
}

// evict lets the oldest record of a ring go.
func (s *shard) evict(q *ring) {
	if q.used() == 0 {
		return
	}
	r, place := q.oldest()
	q.pop(r)
	if r.live() {
		s.forget(r, q.location(place))
	}
}

// forget takes a record that has left its ring out of the index.
func (s *shard) forget(r record, from uint32) { s.indexDelete(s.slotAt(r.tag(), from)) }

// drop kills the record of an index slot where it stands.
func (s *shard) drop(i uint32) {
	q, place := s.ringAt(uint32(s.index[i]))
	q.kill(q.at(place))
	s.indexDelete(i)
}

func (s *shard) dropRange(lo, hi []byte) {
	for q := range s.rings {
		for at := q.tail; at < q.head; {
			place := at % q.units
			r := q.at(place)
			at += uint64(r.units())
			if r.live() && bytes.Compare(r.key(), lo) >= 0 && bytes.Compare(r.key(), hi) < 0 {
				s.drop(s.slotAt(r.tag(), q.location(place)))
			}
		}
	}
}
