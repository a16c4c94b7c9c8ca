package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/rowbuffer"
	"github.com/rondokv/rondo/internal/invariants"
)

const (
	// maxHead is the size of the largest head. Heads never leave the local disk.
	maxHead = 256
	// headString is the length of the longest string that stays in a head.
	headString = 64
	// packStub is the length of the u16 that replaces a long pack in a head. Every real pack is longer.
	packStub = 2
	// tierHeadPrefix lies behind the expiry index of the last slot.
	tierHeadPrefix = "e\x40\x00"
)

// keyHeads keeps heads in step with their key rows. A head is a side row with a copy of a key row, in which the string is detached.
//
//	'e' 40 00 row key    with a tier: the head of an expiring key
//	'e' 40 01 row key    without a tier: the head of a key with a long string
//
// A store with a tier thus removes expired keys without downloading them. Once a key has expired, Get returns the head as the key row, and
// the stored row as its string row. A head can have the length of its packed elements in their place. Only PackedHead returns such a head.
// See "Expiry" in docs/design/tier.md.
//
// Invariant: a head matches its key row, because one batch changes both. Any head may be missing.
type keyHeads struct {
	tiered bool
	read   func(dst, key []byte) ([]byte, error) // returns a row as it is stored
	used   atomic.Bool                           // there may have been a head since the start

	passed    atomic.Pointer[func(at int64) bool] // see UseHeads
	scratches sync.Pool                           // of *headScratch
}

// UseHeads lets Get return the key row of an expired key with its string detached, which needs no storage tier. passed reports whether an
// expiry, in ms since the Unix epoch, counts as passed. It must not block.
func (w Warmer) UseHeads(passed func(at int64) bool) {
	w.Store.heads.passed.Store(&passed)
}

// PackedHead returns the key row of an expired collection without its packed elements, and their length in bytes. It needs no storage tier.
// The length is 0 if the key has no such head, or if its row is in memory.
func (w Warmer) PackedHead(key []byte) (head object.KeyRow, packBytes int) {
	s := w.Store
	if !s.heads.standIn() || !w.needsTables(key) {
		return head, 0
	}
	row := s.heads.due(nil, key, &head)
	if row == nil || len(head.Packed) != packStub || s.damage.IsLost(key) {
		return object.KeyRow{}, 0
	}
	head.Packed, packBytes = nil, int(binary.BigEndian.Uint16(head.Packed))
	s.stats.dead.SawBytes(key, len(row)+packBytes)
	return head, packBytes
}

func appendHeadKey(dst []byte, tiered bool, key []byte) []byte {
	prefix := object.HeadPrefix
	if tiered {
		prefix = tierHeadPrefix
	}
	return append(append(slices.Grow(dst, len(prefix)+len(key)), prefix...), key...)
}

func (h *keyHeads) key(row []byte) []byte { return appendHeadKey(nil, h.tiered, row) }

// openHeads deletes the heads from before a tier was added or removed, because writes would outdate them.
func (s *Store) openHeads() error {
	h := &s.heads
	h.tiered, h.read = s.tiering.on(), s.stored
	_, some := s.storedHeads(h.tiered)
	h.used.Store(some)
	others, some := s.storedHeads(!h.tiered)
	if !some {
		return nil
	}
	ws := []object.Write{{Key: others.Lo, End: others.Hi}}
	if _, err := s.commitWrites(ws, writesSize(ws), nil); err != nil {
		return fmt.Errorf("engine: delete outdated heads: %w", err)
	}
	return nil
}

// storedHeads returns the range of one kind of heads, and whether it may have any.
func (s *Store) storedHeads(tiered bool) (all object.Span, some bool) {
	all = object.Span{Lo: appendHeadKey(nil, tiered, nil), Hi: appendHeadKey(nil, tiered, []byte{0xff})}
	unreadable := s.Left().Scan(all.Lo, all.Hi, func(_, _ []byte) bool {
		some = true
		return false
	})
	return all, some || unreadable != nil
}

func (h *keyHeads) inUse() bool { return h.used.Load() }

// standIn reports whether Get may return heads in place of key rows.
func (h *keyHeads) standIn() bool { return h.inUse() && h.tiered }

// mayGet is the quick part of derive.
func (h *keyHeads) mayGet(key, row []byte) bool {
	suits := len(row)+object.PeekDetached(row) > object.MinHeadString
	if h.tiered {
		_, suits = object.PeekExpiry(row)
	}
	return suits && layout.IsKeyRow(key)
}

// mayChange is the quick part of follow.
func (h *keyHeads) mayChange(ws []object.Write) bool {
	for i := range ws {
		if h.mayGet(ws[i].Key, ws[i].Row) {
			return true
		}
	}
	return h.inUse()
}

// derive returns the write that stores the head of a row, and whether the row gets a head. The write uses spare's capacity if that suffices.
func (h *keyHeads) derive(spare, key, row []byte) (head object.Write, ok bool) {
	if !h.mayGet(key, row) {
		return head, false
	}
	var r object.KeyRow
	gets := h.tiered && expiringHead(&r, row) || !h.tiered && stringHead(&r, row)
	if !gets {
		return head, false
	}
	size, marked := r.EncodedLen(), !h.tiered && object.PeekDetached(row) != 0
	if size > maxHead {
		return head, false
	}
	if !h.inUse() {
		h.used.Store(true)
	}
	at := appendHeadKey(slices.Grow(spare[:0], len(object.HeadPrefix)+len(key)+1+size), h.tiered, key)
	return object.Write{Key: slices.Clip(at), Row: r.AppendHead(at[len(at):], marked)}, true
}

// expiringHead is stringHead for a store with a tier.
func expiringHead(r *object.KeyRow, row []byte) bool {
	err := r.DecodeRow(row)
	if len(r.Value.Bytes) > headString && r.Siblings == nil {
		r.Value.Detach()
	}
	if len(r.Packed) > 0 && r.EncodedLen() > maxHead && r.Value.Unloaded == 0 && !r.Expiry.Clear().Before(r.LatestElement()) {
		r.Packed = binary.BigEndian.AppendUint16(nil, uint16(len(r.Packed)))
	}
	return err == nil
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
	if !h.standIn() || !layout.IsKeyRow(key) {
		return nil
	}
	row, err := h.read(dst, h.key(key))
	if err != nil || row == nil {
		return nil
	}
	head, passed := row[len(dst):], h.passed.Load()
	if at, _ := object.PeekExpiry(head); passed == nil || !(*passed)(at) || object.CheckRow(head) != nil || r.DecodeRow(head) != nil {
		return nil
	}
	return row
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

// headScratch has space for a small batch with its heads, so that a SET allocates nothing for its head.
type headScratch struct {
	writes [4]object.Write
	bytes  [2 * maxHead]byte
}

func (h *keyHeads) borrowScratch() *headScratch {
	if s, ok := h.scratches.Get().(*headScratch); ok {
		return s
	}
	return new(headScratch)
}

func (h *keyHeads) returnScratch(s *headScratch) {
	clear(s.writes[:])
	h.scratches.Put(s)
}

// follow returns a batch together with its changes of heads. It leaves ws as it is. The result may point into scratch.
func (h *keyHeads) follow(scratch *headScratch, ws []object.Write) ([]object.Write, error) {
	kept, err := h.keptStrings(ws)
	if err != nil {
		return nil, err
	}
	heads, spare := make([]object.Write, 0, 1), scratch.bytes[:0]
	added := false // the batch may have a key twice
	for i := range ws {
		w := &ws[i]
		head, ok := h.derive(spare, w.Key, w.Row)
		switch {
		case ok:
			heads, added, spare = append(heads, head), true, head.Row[len(head.Row):]
		case !h.inUse():
		case w.End != nil:
			if _, _, some := layout.KeyRowSlots(w.Key, w.End); some {
				heads = append(heads, object.Write{Key: h.key(w.Key), End: h.key(w.End)})
			}
		case w.WasShort && !h.tiered && !added:
			if invariants.Enabled {
				old, _ := h.read(nil, h.key(w.Key))
				invariants.Assert(old == nil, "a key row without a long string has a head")
			}
		case layout.IsKeyRow(w.Key) && (added || h.mayHave(w.Key)):
			heads = append(heads, object.Write{Key: h.key(w.Key)})
		}
	}
	if len(kept)+len(heads) == 0 {
		return ws, nil
	}
	all := slices.Grow(scratch.writes[:0], len(kept)+len(ws)+len(heads))
	return append(append(append(all, kept...), ws...), heads...), nil
}

func (h *keyHeads) mayHave(key []byte) bool {
	head, err := h.read(nil, h.key(key))
	return head != nil || err != nil
}

// keptStrings returns the string rows that a batch takes for stored because its writer has read a head, as a late PERSIST does.
// They must precede the batch, which may replace them.
func (h *keyHeads) keptStrings(ws []object.Write) (kept []object.Write, err error) {
	if !h.standIn() {
		return nil, nil
	}
	for i, w := range ws {
		if object.PeekDetached(w.Row) == 0 || !layout.IsKeyRow(w.Key) {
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

// A store without a tier keeps the heads of keys with long strings. Heads lie densely, so they stay in the page cache when the strings do not.
// See "Heads" in docs/design/storage.md.

// StringHead appends the head of the key row under key: see object.CutHead.
// It returns nil if the key row must be read, or is in memory. It must not overlap with a write of the key.
func (w Warmer) StringHead(dst, key []byte) []byte {
	s := w.Store
	if !s.heads.hasStrings() || !w.needsTables(key) || s.hasDeferred(key) {
		return nil
	}
	return s.stringHead(dst, key)
}

// stringHead appends the head of a stored key row, or returns nil.
func (s *Store) stringHead(dst, key []byte) []byte {
	if !s.heads.hasStrings() {
		return nil
	}
	head, err := s.load(dst, s.heads.key(key))
	if err != nil || head == nil {
		return nil
	}
	row, _ := object.CutHead(head[len(dst):])
	if object.CheckRow(row) != nil || s.damage.IsLost(key) {
		return nil
	}
	s.stats.dead.Saw(key, row)
	return head
}

func (h *keyHeads) hasStrings() bool { return h.inUse() && !h.tiered }

// stringHead decodes a key row into its head, and reports whether the row gets one.
func stringHead(r *object.KeyRow, row []byte) bool {
	if r.DecodeRow(row) != nil || r.Value.Len() < object.MinHeadString || r.Siblings != nil || r.HasElements {
		return false
	}
	r.Value.Detach()
	return true
}

// warmHead is Warm or Fetch for the head of a key row. settled is false if the key has no head, so that the key row is needed.
func (w Warmer) warmHead(row []byte, wait bool) (missing, settled bool) {
	switch heads := &w.Store.heads; {
	case !heads.hasStrings():
		return false, false
	case !w.needsTables(row):
		return false, true
	default:
		return w.probe(heads.key(row), wait)
	}
}

// addMissingHead gives a head to a row that was just read from a table. Rows lack their heads after an upgrade or a restore.
// It never waits, and leaves the head to a later read while the store is short of space.
func (s *Store) addMissingHead(key, row []byte) {
	if !s.heads.mayGet(key, row) || s.heads.tiered {
		return
	}
	at := s.heads.key(key)
	if !s.points.Lacks(at) || s.buffer.Has(at) == rowbuffer.Set {
		return
	}
	if s.buffer.Fill() >= compaction.BrakeFill || s.disk.full.Load() || s.canFlush() != nil {
		return
	}
	if head, ok := s.heads.derive(nil, key, row); ok {
		_, _ = s.buffer.Write(nil, []object.Write{head}, true) // the next write meets the error
		s.unmarked.Store(true)
	}
}
