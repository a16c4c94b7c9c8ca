package engine

import (
	"bytes"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// expiredLook limits how many rows one call of ExpiredCandidates reads.
const expiredLook = 10_000

// ExpiredCandidates returns at most limit keys of data rows that expire before `before` (ms since the Unix epoch), from the key
// `after` on, which is excluded (nil: from the beginning). next is the `after` of the next call, nil at the end; with an error it
// is in a later slot.
//
// Deprecated: A round of calls reads all data rows. A node reads its expiry index instead.
func (s *Store) ExpiredCandidates(before int64, after []byte, limit int) (keys [][]byte, next []byte, err error) {
	if before <= 0 || limit <= 0 {
		return nil, nil, nil
	}
	lo := object.MaxKey(append(bytes.Clone(after), 0), []byte{object.SpaceData})
	slot, seen := layout.ChainOf(lo), 0
	err = s.Left().Scan(lo, []byte{object.SpaceData + 1}, func(key, row []byte) bool {
		slot, seen = layout.ChainOf(key), seen+1
		if at, ok := object.PeekExpiry(row); ok && at < before {
			keys = append(keys, bytes.Clone(key))
		}
		if seen == expiredLook || len(keys) == limit {
			next = bytes.Clone(key)
		}
		return next == nil
	})
	if err != nil && slot+1 < object.SlotCount {
		next = object.AppendSlotKey(nil, uint16(slot)+1)
	}
	return keys, next, err
}
