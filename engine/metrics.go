package engine

import (
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/rowcache"
)

// Metrics are the store's figures at one moment. Counters count since Open.
type Metrics struct {
	RowCache rowcache.Metrics

	BlockCacheHits, BlockCacheMisses, BlockCacheBytes int64
	TableIndexBytes                                   int64 // filters and indexes that are held for reads by key
	LackingFilterBytes                                int64 // filters that did not fit beside them

	Applies, BytesIn int64 // batches and their bytes
	DiskReads        int64 // Gets that the row cache could not answer
	KeyReadBytes     int64 // blocks of rows that Gets have read from tables, except through the block cache
	Warmed           int64 // rows for which a Warmer has waited
	LockedMisses     int64 // Gets and watched scans that have waited for the disk

	// DiskQueued is the share of about the last 30 s in which the reads of commands have waited in the local disk's queue.
	DiskQueued float64

	WriteBufferBytes     int64 // memory of the write buffer
	MemTableBytes        int64
	L0Sublevels          int64
	Tables, TableBytes   int64 // live tables, also those in the storage tier
	JournalBytes         int64 // of the tables that hold journals
	Compactions, Flushes int64
	CompactionDebtBytes  int64
	WriteAmp             float64
	ReadAmp              int64
	WALFiles, WALBytes   int64 // live logs
	WALBytesWritten      int64
	DiskBytes            int64 // all local files of the store

	Syncs             int64 // fsyncs of the log
	SyncTime, MaxSync time.Duration

	QuarantinedRows, DamagedBlocks int64

	DiskFull      bool
	DiskFreeBytes int64
	DiskReserve   int64
	Refused       int64 // writes refused for want of room

	Failed bool // a write or fsync failed: the store takes nothing more
}

// Metrics reads the figures. It takes Pebble's lock for some microseconds: once a second is fine, once a command is not.
func (s *Store) Metrics() Metrics {
	if s.closed.Load() {
		return Metrics{}
	}
	if s.latch.Err() != nil { // Pebble may stand with its lock held
		return Metrics{Failed: true, QuarantinedRows: s.damage.Quarantined.Load(), DamagedBlocks: s.damage.DamagedBlocks.Load()}
	}
	tree, _ := s.tree.Get(s.treeMetrics)
	p, syncs := &tree.Metrics, s.fs.SyncStats()
	m := Metrics{
		BlockCacheHits: p.BlockCache.Hits, BlockCacheMisses: p.BlockCache.Misses, BlockCacheBytes: p.BlockCache.Size,
		Applies: s.stats.applies.Load(), BytesIn: s.stats.bytesIn.Load(), DiskReads: s.stats.diskReads.Load(),
		Warmed: s.stats.warmed.Load(), LockedMisses: s.points.Misses() + s.stats.scanMisses.Load(),
		WriteBufferBytes: s.buffer.Memory(), TableIndexBytes: s.points.Bytes(), KeyReadBytes: s.points.FetchedBytes(),
		LackingFilterBytes: s.points.LackingBytes(),
		MemTableBytes:      int64(p.MemTable.Size), L0Sublevels: int64(p.Levels[0].Sublevels),
		Compactions: p.Compact.Count, Flushes: p.Flush.Count, CompactionDebtBytes: int64(p.Compact.EstimatedDebt),
		ReadAmp:  int64(p.ReadAmp()),
		WALFiles: p.WAL.Files, WALBytes: int64(p.WAL.Size), WALBytesWritten: s.fs.Age().Bytes,
		DiskBytes: int64(p.DiskSpaceUsage()),
		Syncs:     syncs.Count, SyncTime: syncs.Total, MaxSync: syncs.Longest,
		QuarantinedRows: s.damage.Quarantined.Load(), DamagedBlocks: s.damage.DamagedBlocks.Load(),
		DiskFull: s.disk.full.Load(), DiskFreeBytes: s.disk.free.Load(), DiskReserve: s.disk.reserve.Load(),
		Refused: s.stats.refused.Load(),
	}
	m.DiskBytes += max(int64(p.WAL.Size)-int64(p.WAL.PhysicalSize), 0) // Pebble counts the open log with the size that it had when it was opened
	files, bytes := s.fs.Kept().Count()
	bytes -= min(s.filter.Dropped(), m.WALBytes)
	m.WALFiles, m.WALBytes, m.DiskBytes = m.WALFiles+files, m.WALBytes+bytes, max(m.DiskBytes+bytes-s.tiering.savedBytes(), 0)
	m.DiskQueued = s.pacer.Disk.Queued()
	total := p.Total()
	m.Tables, m.TableBytes, m.WriteAmp = total.TablesCount, total.TablesSize, total.WriteAmp()
	m.JournalBytes = tree.journalBytes
	if s.cache != nil {
		m.RowCache = s.cache.Metrics()
	}
	return m
}

// treeMetrics are the figures that Pebble gives only between two writes of its manifest, which a slow disk delays.
type treeMetrics struct {
	pebble.Metrics
	journalBytes int64
}

func (s *Store) treeMetrics() treeMetrics {
	m := treeMetrics{Metrics: *s.db.Metrics()}
	if size, err := s.db.EstimateDiskUsage([]byte{object.SpaceJournal}, []byte{object.SpaceJournal + 1}); err == nil {
		m.journalBytes = int64(size)
	}
	return m
}

// operations counts batches and reads by key. It leaves out freeing batches, or the settling of deferred rows would yield to itself.
func (s *Store) operations() int64 {
	n := s.stats.applies.Load() - s.stats.freeing.Load() + s.stats.diskReads.Load()
	if s.cache != nil {
		n += s.cache.Metrics().Hits
	}
	return n
}

// IndexMemory returns how many bytes the filters and indexes of all keys need, and up to how many bytes the store keeps all of them in memory.
// need is estimated from the tables that were read since the start, and is 0 before the first read.
func (s *Store) IndexMemory() (need, limit int64) { return s.points.Need() }

// DiskIsLimit reports whether commands have lately waited for the disk's queue most of the time.
func (m *Metrics) DiskIsLimit() bool { return m.DiskQueued > 0.5 }
