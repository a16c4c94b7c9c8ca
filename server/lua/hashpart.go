package lua

import (
	"hash/maphash"
	"math/bits"
)

// hashPart maps keys to values, and keeps them in the order of insertion.
//
// A deleted entry keeps its key and has the value nil, so that a traversal can go on from it. Such entries are dropped when an insertion
// needs room. All keys are in the form that Meter.key returns.
type hashPart struct {
	entries []entry
	index   []int32 // open addressing: 0 is free, i+1 stands for entries[i]; nil while entries is short enough to search
}

type entry struct{ key, value Value }

const maxUnindexed = 8

var indexSeed = maphash.String(hashSeed, "index")

func (h *hashPart) size() int { return cap(h.entries)*entrySize + len(h.index)*4 }

func indexLength(capacity int) int {
	if capacity <= maxUnindexed {
		return 0
	}
	return 1 << bits.Len(uint(capacity+capacity/2))
}

func firstSlot(key Value) int {
	high, low := bits.Mul64(key.n^indexSeed, 0x9e3779b97f4a7c15)
	return int((high ^ low) * 0x9e3779b97f4a7c15 >> 33)
}

func sameKey(a, b Value) bool {
	return a.n == b.n && (a.p == b.p || a.is(KindString) && !b.isNumber() && a.text() == b.text())
}

// find returns the position of key in entries, or -1.
func (h *hashPart) find(key Value) int {
	if h.index == nil {
		for i := range h.entries {
			if sameKey(h.entries[i].key, key) {
				return i
			}
		}
		return -1
	}
	mask := len(h.index) - 1
	for slot := firstSlot(key); ; slot++ {
		i := int(h.index[slot&mask]) - 1
		if i < 0 || sameKey(h.entries[i].key, key) {
			return i
		}
	}
}

func (h *hashPart) get(key Value) Value {
	if i := h.find(key); i >= 0 {
		return h.entries[i].value
	}
	return Value{}
}

func (h *hashPart) set(m *Meter, key, v Value) {
	if i := h.find(key); i >= 0 {
		h.entries[i].value = v
		return
	}
	if v.IsNil() {
		return
	}
	if len(h.entries) == cap(h.entries) {
		h.resize(m, max(2*h.live(), 4))
	}
	h.add(entry{key, v})
}

// take removes key without a trace, and returns its value.
func (h *hashPart) take(key Value) Value {
	i := h.find(key)
	if i < 0 {
		return Value{}
	}
	v := h.entries[i].value
	h.entries[i] = entry{}
	return v
}

func (h *hashPart) live() int {
	n := 0
	for i := range h.entries {
		if !h.entries[i].value.IsNil() {
			n++
		}
	}
	return n
}

// REQUIRES: entries has room, and does not have the key.
func (h *hashPart) add(e entry) {
	h.entries = append(h.entries, e)
	if h.index == nil {
		return
	}
	mask := len(h.index) - 1
	slot := firstSlot(e.key)
	for i := h.index[slot&mask]; i != 0 && !h.entries[i-1].key.IsNil(); i = h.index[slot&mask] { // the slot of a taken key is free too
		slot++
	}
	h.index[slot&mask] = int32(len(h.entries))
}

func (h *hashPart) resize(m *Meter, capacity int) {
	slots := indexLength(capacity)
	m.Charge(max(capacity*entrySize+slots*4-h.size(), 0))
	m.Step(4 * len(h.entries))
	old := h.entries
	h.entries, h.index = make([]entry, 0, capacity), nil
	if slots > 0 {
		h.index = make([]int32, slots)
	}
	for _, e := range old {
		if !e.value.IsNil() {
			h.add(e)
		}
	}
}

// key returns the form of v in which it is looked up: equal keys have the same bits, except for the address of a string.
func (m *Meter) key(v Value) Value {
	if v.isNumber() {
		return Number(v.float() + 0) // -0 becomes 0
	}
	if v.is(KindString) {
		m.StepBytes(v.length())
		return v.hashed()
	}
	return v
}
