package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
)

const (
	// maxHead is the size of the largest head. Heads never leave the local disk.
	maxHead = 256
	// headString is the length of the longest string that stays in a head.
	headString = 64
	// packStub is the length of the u16 that replaces a long pack in a head. Every real pack is longer.
	packStub = 2
)

// keyHeads lets a store with a tier remove expired keys without downloading them. The head of an expiring key is a side row with a copy of the
// key row, in which the string is detached. Once the key has expired, Get returns the head as the key row, and the stored row as its string row.
// A head can have the length of its packed elements in their place. Only PackedHead returns such a head.
// See "Expiry" in docs/design/tier.md. It is nil in a store without a tier.
//
//	'e' 40 00 row key    the head, behind the expiry index of the last slot
//
// Invariant: a head matches its key row, because one batch changes both. Any head may be missing.
type keyHeads struct {
	allowed atomic.Bool                           // by the format: older releases would not update a head
	read    func(dst, key []byte) ([]byte, error) // returns a row as it is stored
	used    atomic.Bool                           // there may have been a head since the start

	passed atomic.Pointer[func(at int64) bool] // see UseHeads
}

// UseHeads lets Get return the key row of an expired key with its string detached, which needs no storage tier. passed reports whether an
// expiry, in ms since the Unix epoch, counts as passed. It must not block.
func (w Warmer) UseHeads(passed func(at int64) bool) {
	if h := w.Store.heads; h != nil {
		h.passed.Store(&passed)
	}
}

// PackedHead returns the key row of an expired collection without its packed elements, and their length in bytes. It needs no storage tier.
// The length is 0 if the key has no such head, or if its row is in memory.
func (w Warmer) PackedHead(key []byte) (head object.KeyRow, packBytes int) {
	s := w.Store
	if !s.heads.inUse() || !w.needsTables(key) {
		return head, 0
	}
	row := s.heads.due(nil, key, &head)
	if row == nil || len(head.Packed) != packStub || s.isLost(key) {
		return object.KeyRow{}, 0
	}
	head.Packed, packBytes = nil, int(binary.BigEndian.Uint16(head.Packed))
	s.stats.dead.sawBytes(key, len(row)+packBytes)
	return head, packBytes
}

func headKey(key []byte) []byte {
	return append(object.AppendSideKey(make([]byte, 0, object.SideKeyLen+len(key)), object.SpaceExpiry, object.SlotCount), key...)
}

// openHeads deletes all heads if the store has no tier, because its writes would outdate them.
func (s *Store) openHeads() error {
	lo, hi, some := headKey(nil), headKey([]byte{0xff}), false
	unreadable := s.Left().Scan(lo, hi, func(_, _ []byte) bool {
		some = true
		return false
	})
	some = some || unreadable != nil
	if s.tiering.on() {
		s.heads = &keyHeads{read: s.stored}
		s.heads.allowed.Store(s.id.get().format() > formatOf04)
		s.heads.used.Store(some)
	} else if some {
		ws := []object.Write{{Key: lo, End: hi}}
		_, err := s.commitWrites(ws, writesSize(ws), nil)
		if err != nil {
			return fmt.Errorf("engine: delete the heads of expiring keys: %w", err)
		}
	}
	return nil
}

func (h *keyHeads) inUse() bool { return h != nil && h.used.Load() }

// derive returns the head to store for a row; nil if it gets none.
func (h *keyHeads) derive(key, row []byte) []byte {
	if _, expires := object.PeekExpiry(row); h == nil || !expires || !isKeyRow(key) || !h.allowed.Load() {
		return nil
	}
	var r object.KeyRow
	err := r.DecodeRow(row)
	if len(r.Value.Bytes) > headString && r.Siblings == nil {
		r.Value.Detach()
	}
	if len(r.Packed) > 0 && r.EncodedLen() > maxHead && r.Value.Unloaded == 0 && !r.Expiry.Clear().Before(r.LatestElement()) {
		r.Packed = binary.BigEndian.AppendUint16(nil, uint16(len(r.Packed)))
	}
	if err != nil || r.EncodedLen() > maxHead {
		return nil
	}
	h.used.Store(true)
	return r.AppendRow(make([]byte, 0, r.EncodedLen()))
}

// expired appends the head of a key row that has expired. It returns nil if the row itself must be read.
func (h *keyHeads) expired(dst, key []byte) []byte {
	var r object.KeyRow
	row := h.due(dst, key, &r)
	if len(r.Packed) == packStub {
		return nil
	}
	return row
}

// due appends any head whose expiry has passed, and decodes it into r. It returns nil if there is none.
func (h *keyHeads) due(dst, key []byte, r *object.KeyRow) []byte {
	if !h.inUse() || !isKeyRow(key) {
		return nil
	}
	row, err := h.read(dst, headKey(key))
	if err != nil || row == nil {
		return nil
	}
	head, passed := row[len(dst):], h.passed.Load()
	if at, _ := object.PeekExpiry(head); passed == nil || !(*passed)(at) || object.CheckRow(head) != nil || r.DecodeRow(head) != nil {
		return nil
	}
	return row
}

// unexpired clears the bits in which of the keys whose heads are due.
func (h *keyHeads) unexpired(keys [][]byte, which uint32) uint32 {
	if !h.inUse() {
		return which
	}
	var r object.KeyRow
	for i, key := range keys {
		if which&(1<<i) != 0 && h.due(nil, key, &r) != nil {
			which &^= 1 << i
		}
	}
	return which
}

// stringRow appends a string row. For a string that is detached only from its head, that is the stored key row.
func (h *keyHeads) stringRow(dst, key []byte) ([]byte, error) {
	row, err := h.read(dst, key)
	if err != nil || row != nil {
		return row, err
	}
	return h.undetached(dst, key[:object.KeyRowLen(key)])
}

// undetached appends a stored key row if it expires and has no string row. Otherwise it returns nil.
func (h *keyHeads) undetached(dst, key []byte) ([]byte, error) {
	row, err := h.read(dst, key)
	if err != nil || row == nil {
		return nil, err
	}
	if _, expires := object.PeekExpiry(row[len(dst):]); !expires || object.PeekDetached(row[len(dst):]) != 0 {
		return nil, nil
	}
	return row, nil
}

// follow returns a batch together with its changes of heads. It leaves ws as it is.
func (h *keyHeads) follow(ws []object.Write) ([]object.Write, error) {
	if h == nil {
		return ws, nil
	}
	kept, err := h.keptStrings(ws)
	if err != nil {
		return nil, err
	}
	var heads []object.Write
	added := false // the batch may have a key twice
	for _, w := range ws {
		head := h.derive(w.Key, w.Row)
		switch {
		case head != nil:
			heads, added = append(heads, object.Write{Key: headKey(w.Key), Row: head}), true
		case !h.inUse():
		case w.End != nil:
			if _, _, some := keyRowSlots(w.Key, w.End); some {
				heads = append(heads, object.Write{Key: headKey(w.Key), End: headKey(w.End)})
			}
		case isKeyRow(w.Key) && (added || h.mayHave(w.Key)):
			heads = append(heads, object.Write{Key: headKey(w.Key)})
		}
	}
	if len(kept)+len(heads) == 0 {
		return ws, nil
	}
	return slices.Concat(kept, ws, heads), nil
}

func (h *keyHeads) mayHave(key []byte) bool {
	head, err := h.read(nil, headKey(key))
	return head != nil || err != nil
}

// keptStrings returns the string rows that a batch takes for stored because its writer has read a head, as a late PERSIST does.
// They must precede the batch, which may replace them.
func (h *keyHeads) keptStrings(ws []object.Write) (kept []object.Write, err error) {
	for i, w := range ws {
		if !h.inUse() || object.PeekDetached(w.Row) == 0 || !isKeyRow(w.Key) {
			continue
		}
		key := object.AppendStringSub(slices.Clip(w.Key))
		if i > 0 && bytes.Equal(ws[i-1].Key, key) {
			continue // a new string
		}
		row, err := h.undetached(nil, w.Key)
		if err != nil {
			return nil, err
		}
		if row != nil {
			kept = append(kept, object.Write{Key: key, Row: row})
		}
	}
	return kept, nil
}
