package engine

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/compaction"
)

// The capacity of a disk is the size of the tables plus the free space above the reserve. These are shares of it.
const (
	// cacheLive is for the live rows. The rest is for dead rows, so that a compaction frees enough to be worth its writes.
	cacheLive = 0.6
	// cacheCrowded replaces cacheLive as far as backups have taken the capacity. A backup should cost compactions before it costs keys.
	cacheCrowded = 0.75
	// Tables above cacheShrunk are compacted before a backup. The live rows may not fit beside a copy of larger tables.
	cacheShrunk = 0.4
	// Tables above cacheWatched are sampled, even while the store is busy.
	cacheWatched = 0.5
	// Tables above cacheTight are compacted in a hurry, until they are below cacheEased.
	cacheTight, cacheEased = 0.8, 0.7
	// Writers should wait while the tables are above cacheShort.
	cacheShort = 0.9
)

// pressureAfter returns the pressure that follows p when the tables take a share of the capacity.
func pressureAfter(p compaction.Pressure, share float64) compaction.Pressure {
	switch {
	case share > cacheTight, share > cacheEased && p == compaction.Tight:
		return compaction.Tight
	case share > cacheWatched:
		return compaction.Watched
	}
	return compaction.NoPressure
}

// CacheSpace says how much data fits on the disk of a store whose keys may be evicted, and makes the store free the space of dead rows before
// the disk is full. It measures what the data costs on the disk, so compression, tombstones and hints all count.
//
// Short may be called concurrently. The other methods belong to one goroutine.
type CacheSpace struct {
	gauge *diskGauge
	db    *pebble.DB

	leastSpare atomic.Int64 // Short is true below it

	capacity   int64
	spare      int64 // when capacity was measured
	measuredAt time.Time
	cost       float64 // live bytes of tables for each byte of data; 0: unknown

	backups   int64     // bytes in BackupsDir
	backupsAt time.Time // when they were measured
}

// NewCacheSpace returns the space of an open store. The store must have a reserve, and no storage tier.
func NewCacheSpace(s *Store) *CacheSpace { return &CacheSpace{gauge: s.disk, db: s.db} }

// Limit returns how many bytes of data fit, given the present size of the data in the caller's own measure. It returns 0 while the disk is
// far from full, or has no capacity at all, and math.MaxInt64 until the cost of the data is known. Call it several times a second.
func (c *CacheSpace) Limit(data int64) int64 {
	report := &c.gauge.space
	c.measure()
	live := report.LiveBytes.Swap(0)
	switch {
	case report.Now() == compaction.NoPressure:
		c.cost = 0
		return 0
	case live > 0 && data > 0:
		c.cost = float64(live) / float64(data)
	case c.cost == 0:
		return math.MaxInt64
	}
	if time.Since(c.backupsAt) >= backupsEvery {
		c.backups, c.backupsAt = treeBytes(c.gauge.fs, c.gauge.fs.PathJoin(c.gauge.dir, BackupsDir)), time.Now()
	}
	space := min(cacheLive*float64(c.capacity+c.backups), cacheCrowded*float64(c.capacity))
	return 1 + int64(min(space/c.cost, unknownSpace))
}

// backupsEvery is how often a CacheSpace under pressure measures the backups.
const backupsEvery = time.Second

// treeBytes returns the size of a file, or of the files below a directory. Unreadable files count as empty.
func treeBytes(fs vfs.FS, path string) (size int64) {
	info, err := fs.Stat(path)
	if err != nil {
		return 0
	}
	if !info.IsDir() {
		return info.Size()
	}
	names, _ := fs.List(path) // a backup may be deleted at any time
	for _, name := range names {
		size += treeBytes(fs, fs.PathJoin(path, name))
	}
	return size
}

// Release says that no keys are evicted any more, until the next call of Limit.
func (c *CacheSpace) Release() {
	c.gauge.space.Pressure.Store(int32(compaction.NoPressure))
	c.gauge.space.Large.Store(false)
}

// Short reports whether writers should wait for compactions, because the store will soon refuse writes otherwise.
func (c *CacheSpace) Short() bool {
	return c.gauge.space.Now() == compaction.Tight && c.gauge.spare() < c.leastSpare.Load()
}

// measure updates the capacity and the pressure. It seldom takes Pebble's mutex while the free space hardly changes.
func (c *CacheSpace) measure() {
	report := &c.gauge.space
	was := report.Now()
	if change := c.gauge.spare() - c.spare; was != compaction.Tight && max(change, -change) < c.capacity/64 && time.Since(c.measuredAt) < time.Second {
		return
	}
	c.gauge.check()
	m := c.db.Metrics()
	tables := m.Total().TablesSize + int64(m.Table.ObsoleteSize+m.Table.ZombieSize) + m.Compact.InProgressBytes
	c.spare, c.measuredAt = c.gauge.spare(), time.Now()
	c.capacity = tables + c.spare
	if c.capacity <= 0 { // other files have filled the disk, and even an empty store would refuse writes
		c.Release()
		return
	}
	c.leastSpare.Store(int64((1 - cacheShort) * float64(c.capacity)))
	report.Large.Store(float64(tables) > cacheShrunk*float64(c.capacity))
	report.Pressure.Store(int32(pressureAfter(was, float64(tables)/float64(c.capacity))))
}
