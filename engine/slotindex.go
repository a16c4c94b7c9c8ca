package engine

import (
	"bytes"
	"encoding/binary"
	"math"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
)

// slotIndex is what the store remembers of each slot in order to avoid reads: when its first key expires, and which elements it has.
// Writes keep it up to date. After a start, the scans for expired rows fill it.
type slotIndex struct {
	expiry   expiryHints
	elements elementRows
	buffer   *writeBuffer // knows which key rows a slot has, and learns from the same scans

	scan atomic.Pointer[slotScan] // the latest that began with its slot
	mu   sync.Mutex               // to begin a scan, and to pause it
}

func newSlotIndex(buffer *writeBuffer, rowCacheBytes int64) *slotIndex {
	x := &slotIndex{buffer: buffer}
	x.elements.places.most = int(max(0, rowCacheBytes) / elementShare / 4)
	x.elements.hash = buffer.hash
	x.elements.rescan = func(slot int) { lower(&x.expiry[slot], 0) }
	return x
}

// markEmpty records that no slot has a row, as in a new store.
func (x *slotIndex) markEmpty() {
	for i := range x.expiry {
		x.expiry[i].Store(noExpiry)
		x.buffer.known[i].known = true
		x.elements.slots[i].known = true
	}
}

// note records a write that has become visible. A nil row is a removal.
func (x *slotIndex) note(key, row []byte) {
	if row != nil {
		x.noteExpiry(key, row)
	}
	x.elements.note(key, row)
}

// slotScan is a scan of all rows of a slot, in one or several calls of ExpiredCandidates. At its end it is known when the first row of the
// slot expires, and which keys and elements there are.
type slotScan struct {
	slot  int
	whole bool         // it has seen all rows so far
	least atomic.Int64 // no row that was seen, or written meanwhile, expires before it
	next  []byte       // under slotIndex.mu: where it goes on, nil while a call is under way

	scan     uint64   // of known.go
	keys     []uint64 // hashes of the key rows, while they may matter
	elements []uint32 // hashes of the elements of this call
	learns   bool     // elements are wanted
}

// beginScan goes on with the scan that has come to lo, or begins another one. One that does not begin with the slot is good for nothing but
// the rows that expired. The iterator is made after it.
func (x *slotIndex) beginScan(slot int, lo []byte) *slotScan {
	x.mu.Lock()
	defer x.mu.Unlock()
	if l := x.scan.Load(); l != nil && l.slot == slot && bytes.Equal(l.next, lo) {
		l.next = nil
		return l
	}
	l := &slotScan{slot: slot, whole: len(lo) == len(object.AppendSlotKey(nil, 0))}
	l.least.Store(math.MaxInt64)
	if l.whole {
		x.scan.Store(l)
		l.scan = x.buffer.learn(slot)
		l.learns = x.elements.beginScan(l)
	}
	return l
}

// sees notes a row.
func (l *slotScan) sees(x *slotIndex, key []byte) {
	if !l.whole {
		return
	}
	if isKeyRow(key) {
		if len(l.keys) <= mostKnown {
			l.keys = append(l.keys, x.buffer.hash(key))
		}
	} else if l.learns {
		if _, hash, ok := x.elements.locate(key); ok {
			l.elements = append(l.elements, hash)
		}
	}
}

// pauseScan ends a call before the end of the slot: last was the last row.
func (x *slotIndex) pauseScan(l *slotScan, last []byte) {
	if !l.whole {
		return
	}
	x.flushElements(l, false)
	x.mu.Lock()
	defer x.mu.Unlock()
	l.next = append(bytes.Clone(last), 0)
}

// endScan ends a scan at the end of the slot. It reports whether all rows were seen, and all expiries that were written meanwhile.
func (x *slotIndex) endScan(l *slotScan) bool {
	if !l.whole {
		return false
	}
	x.flushElements(l, true)
	x.buffer.learned(l.slot, l.scan, l.keys)
	return x.scan.CompareAndSwap(l, nil) // else another scan has taken its place, and was told of the expiries
}

func (x *slotIndex) flushElements(l *slotScan, end bool) {
	if l.learns {
		x.elements.addScanned(l, l.elements, end)
		l.elements = l.elements[:0]
	}
}

// noteExpiry records a write. REQUIRES: the write is visible already, so that a scan of the slot which overwrites this note sees the row.
func (x *slotIndex) noteExpiry(key, row []byte) {
	if len(key) < 3 || key[0] != object.SpaceData {
		return
	}
	at, ok := object.PeekExpiry(row)
	if slot := int(binary.BigEndian.Uint16(key[1:])); ok && slot < len(x.expiry) {
		lower(&x.expiry[slot], at)
		if l := x.scan.Load(); l != nil && l.slot == slot {
			lower(&l.least, at)
		}
	}
}
