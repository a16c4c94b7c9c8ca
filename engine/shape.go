package engine

import "github.com/cockroachdb/pebble/v2"

// shape says how much level 0 and the level below it hold before they are compacted.
//
// A compaction of level 0 rewrites the level below it, however little level 0 has. A cache replaces all its rows again and again, and
// seldom scans them. So its level 0 may grow to the size of the data, and goes straight to the bottom where that rewrites less.
type shape struct {
	extraSublevels int   // beyond l0Compaction. Every limit of level 0 moves by this number
	baseBytes      int64 // of the first level below level 0
	tableBytes     int64 // of a table in level 0
}

const (
	// mostCacheSublevels limits the filters that a read by key checks, and the tables that a scan opens. With more sublevels, Pebble would
	// want a higher limit for writes.
	mostCacheSublevels = 28
	// cacheBase is how many write buffers the first lower level of a cache holds for each sublevel. Below that size, a second level
	// would add more writes than it saves.
	cacheBase = 7
)

func (o Options) shape() shape {
	buffer := bufferBytes(o.MemTableBytes)
	sublevelBytes := buffer * 5 / 4 // see stripe.go
	sublevels := min(o.CacheBytes/sublevelBytes, mostCacheSublevels)
	if sublevels <= l0Compaction || o.Tier != nil {
		return shape{baseBytes: levelBase * buffer, tableBytes: max(o.MemTableBytes/8, tableL0)}
	}
	// Each flush of a stripe makes one table, so the deeper level has no more tables than usual.
	return shape{extraSublevels: int(sublevels) - l0Compaction, baseBytes: cacheBase * sublevels * buffer, tableBytes: max(buffer/2, tableL0)}
}

func (s *Store) countSublevels(m *pebble.Metrics) {
	s.sublevels.Store(m.Levels[0].Sublevels - int32(s.opts.shape().extraSublevels))
}
