package engine

import (
	"bytes"
	"sort"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// slotSet has a bit for each slot in which rows of keys or elements were written or removed.
type slotSet [object.SlotCount / 64]uint64

func (s *slotSet) add(key []byte) {
	if layout.IsKeyOrElement(key) {
		slot := layout.DataSlot(key)
		s[slot/64] |= 1 << (slot % 64)
	}
}

func (s *slotSet) addRange(lo, hi []byte) {
	var room [3]byte
	start := func(slot int) []byte { return object.AppendSlotKey(room[:0], uint16(slot)) }
	slot := sort.Search(object.SlotCount, func(slot int) bool { return bytes.Compare(lo, start(slot+1)) < 0 })
	for ; slot < object.SlotCount && bytes.Compare(start(slot), hi) < 0; slot++ {
		s[slot/64] |= 1 << (slot % 64)
	}
}

// wrote reports whether the buffer or its logs may have a write to a slot of a span of data rows.
func (w *writeBuffer) wrote(span object.Span) bool {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for slot := layout.DataSlot(span.Lo); slot <= layout.DataSlot(span.Hi); slot++ {
		if w.written[slot/64]&(1<<(slot%64)) != 0 {
			return true
		}
	}
	return false
}
