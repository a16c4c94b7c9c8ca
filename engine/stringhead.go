package engine

import (
	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// A store without a tier keeps the heads of keys with long strings. Heads lie densely, so they stay in the page cache when the strings do not.
// See "Heads" in docs/design/storage.md.

// StringHead appends the key row under key with its string detached, although the store has no string row for it.
// It returns nil if the key row must be read, or is in memory. It must not overlap with a write of the key.
func (w Warmer) StringHead(dst, key []byte) []byte {
	s := w.Store
	if !s.heads.hasStrings() || !w.needsTables(key) {
		return nil
	}
	row, err := s.load(dst, s.heads.key(key))
	if err != nil || row == nil || object.CheckRow(row[len(dst):]) != nil || s.damage.IsLost(key) {
		return nil
	}
	s.stats.dead.Saw(key, row[len(dst):])
	return row
}

func (h *keyHeads) hasStrings() bool { return h.inUse() && !h.tiered }

// stringHead decodes a key row into its head, and reports whether the row gets one.
func stringHead(r *object.KeyRow, row []byte) bool {
	if r.DecodeRow(row) != nil || len(r.Value.Bytes) < object.MinHeadString || r.Siblings != nil || r.HasElements {
		return false
	}
	r.Value.Detach()
	return true
}

// warmHead is Warm or Fetch for the key of a head. settled is false if StringHead will find no head, so that the key row is needed.
func (w Warmer) warmHead(key []byte, wait bool) (missing, settled bool) {
	s := w.Store
	if !s.heads.hasStrings() {
		return false, false
	}
	if row, _ := object.CutHeadKey(key); !w.needsTables(row) {
		return false, true
	}
	if found := s.buffer.Has(key); found != rowbuffer.Unknown {
		return false, found == rowbuffer.Set
	}
	missing, answer := s.points.Probe(key, wait)
	switch {
	case answer != lookup.Unknown:
		return missing, answer == lookup.Found
	case !wait:
		return true, true
	}
	var head []byte
	missing = w.waits(func() { head, _ = s.find(nil, key, true) }) || missing // an unreadable head counts as absent
	return missing, head != nil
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
