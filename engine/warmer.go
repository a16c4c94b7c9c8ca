package engine

import (
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/sys"
)

// Warmer lets a caller wait for the disk before it takes the lock that Get needs. It fills no row cache, so its methods may overlap with a
// write of the same key.
type Warmer struct{ Store *Store }

// Misses grows with each block that Get has waited for, and with each block from the storage tier.
func (w Warmer) Misses() int64 { return w.Store.points.Misses() + w.Store.tiering.fetches() }

// WaitsForTier reports whether any goroutine is reading rows of the storage tier.
func (w Warmer) WaitsForTier() bool { return w.Store.tiering.on() && w.Store.tiering.tier.Awaited() }

// waits runs read, and reports whether it has waited. It may take a concurrent read of the tier for its own.
func (w Warmer) waits(read func()) bool {
	before := w.Store.tiering.fetches()
	return sys.ReadsDisk(read) || w.Store.tiering.fetches() != before
}

// mayFetchPieces reports whether a row may have pieces in the tier.
func (w Warmer) mayFetchPieces(key []byte) bool { return w.Store.tiering.on() && w.Store.long.may(key) }

// Fetch begins to read a row's block, and does not wait. It reports whether a Get might have to wait.
// The key of a head (object.HeadPrefix) stands for that head, or for its key row if there is no head.
func (w Warmer) Fetch(key []byte) (pending bool) {
	row, isHead := object.CutHeadKey(key)
	if isHead {
		if missing, settled := w.warmHead(key, false); settled {
			return missing
		}
	}
	key = w.source(row)
	if key == nil {
		return false
	}
	missing, known := w.Store.points.Warm(key, false)
	return missing || !known || w.mayFetchPieces(key)
}

// Warm returns when a row's block is in memory. It reports whether it had to wait for the disk. It takes the same keys as Fetch.
func (w Warmer) Warm(key []byte) (waited bool) {
	row, isHead := object.CutHeadKey(key)
	settled := false
	if isHead {
		waited, settled = w.warmHead(key, true)
	}
	waited = !settled && w.warmRow(row) || waited
	if waited {
		w.Store.stats.warmed.Add(1)
	}
	return waited
}

func (w Warmer) warmRow(key []byte) (waited bool) {
	key = w.source(key)
	if key == nil {
		return false
	}
	s := w.Store
	waited, known := s.points.Warm(key, true)
	if !known || w.mayFetchPieces(key) {
		waited = w.waits(func() { _, _ = s.find(nil, key, true) }) || waited // Get will meet an error again
	}
	return waited
}

// WatchScan runs a scan, and counts it in Metrics.LockedMisses if it reads from the disk.
func (w Warmer) WatchScan(scan func()) {
	if missed := w.waits(scan); missed {
		w.Store.stats.scanMisses.Add(1)
	}
}

// source returns the key of the data row that Get would read from the tables; nil if it would read none.
func (w Warmer) source(key []byte) []byte {
	heads := &w.Store.heads
	if heads.standIn() && object.IsStringRow(key) {
		if owner := key[:object.KeyRowLen(key)]; w.needsTables(owner) && heads.expired(nil, owner) != nil {
			return owner
		}
	}
	if !w.needsTables(key) || heads.expired(nil, key) != nil {
		return nil
	}
	return key
}

// needsTables reports whether Get would look for a data row in the tables by its key.
func (w Warmer) needsTables(key []byte) bool {
	s, keys := w.Store, [][]byte{key}
	switch {
	case s.closed.Load(), !layout.FoundByKey(key) && !s.tiering.on(), s.buffer.Elements.Lacks(key):
		return false
	case s.cache != nil && s.cache.Prefetch(keys) == 0:
		return false
	}
	return s.buffer.Unknown(keys, 1) != 0
}
