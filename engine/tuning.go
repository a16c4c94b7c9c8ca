package engine

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/lookup"
)

// Tuning: every figure is argued in docs/design/storage.md.
const (
	indexBlockSize = 8 << 10
	indexBlockL0   = 64 << 10 // one for a table: a scan opens each sublevel
	memTables      = 3        // one filling, one flushing, one ready; beyond that writes wait
	// usualMemTables is for how many memtables the block cache gets more room: Pebble takes their size from it. More room would fill
	// with blocks, and C's allocator keeps the memory of blocks that are evicted for a memtable.
	usualMemTables = 2
)

// olderFilter reads the filters of tables that older builds have written.
const olderFilter = bloom.FilterPolicy(10)

// bufferBytes returns the size of the write buffer. About two fifths of it go into tables at once at most, which fit in a memtable.
func bufferBytes(memTable int64) int64 { return memTable * 7 / 4 }

// WriteMemory returns how much memory the latest writes take at most, with memtables of that size.
func WriteMemory(memTable int64) int64 {
	return memTables*memTable + bufferBytes(memTable)
}

// pebbleOptions returns the options of a store. The caller adds FS and cache.
func (s *Store) pebbleOptions() *pebble.Options {
	shape := s.level0.Shape
	o := &pebble.Options{
		FS:                          s.damage.WrapFS(s.filter),
		Comparer:                    pebble.DefaultComparer,
		FormatMajorVersion:          layout.RowsFormat,
		MemTableSize:                uint64(s.opts.MemTableBytes),
		MemTableStopWritesThreshold: memTables,
		Cleaner:                     promptCleaner{},
		L0CompactionThreshold:       2 * (compaction.L0Compaction + shape.ExtraSublevels), // Pebble compares it with twice the sublevels
		L0StopWritesThreshold:       compaction.L0Stop + shape.ExtraSublevels,
		LBaseMaxBytes:               shape.BaseBytes,
		MaxOpenFiles:                s.opts.MaxOpenFiles - lookupFiles(s.opts.MaxOpenFiles),
		BytesPerSync:                1 << 20,
		FlushSplitBytes:             shape.TableBytes,
		FlushDelayDeleteRange:       compaction.DropDelay,
		CacheSize:                   s.opts.BlockCacheBytes + usualMemTables*s.opts.MemTableBytes,
		CompactionConcurrencyRange:  func() (int, int) { return 1, s.mostCompactions() },
		Logger:                      pebbleLog{latch: s.latch, log: s.opts.Log},
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) {
				s.backoff.NoteError(err)
				poke(s.failedJob)
				if !errors.Is(err, ErrUnreachable) || !s.tables.TierDown() { // the tier logs its outage
					s.complain("pebble: " + err.Error())
				}
			},
			TableDeleted: func(pebble.TableDeleteInfo) { poke(s.points.removed) },
			FlushBegin:   s.points.flushes.Begin,
			FlushEnd: func(info pebble.FlushInfo) {
				s.points.flushes.End(info)
				s.compression.Flushed(info)
			},

			WriteStallBegin: func(pebble.WriteStallBeginInfo) { s.pebbleStall.Begin() },
			WriteStallEnd:   s.pebbleStall.End,
			CompactionBegin: func(pebble.CompactionInfo) { s.ceilingStall.beginTables() },
			CompactionEnd: func(info pebble.CompactionInfo) {
				s.ceilingStall.endTables()
				s.backoff.NoteEnd(info)
			},

			DataCorruption: s.damage.NoteCorruption,
		},
	}
	o.Filters = map[string]pebble.FilterPolicy{lookup.Filter{}.Name(): lookup.Filter{}, olderFilter.Name(): olderFilter}
	o.Experimental.DisableIngestAsFlushable = func() bool { return true } // a cut that fails must not stop flushes
	// Pebble adds one compaction for so many sublevels, or so much debt. Its defaults would leave most of a large node's compactions unused.
	o.Experimental.L0CompactionConcurrency = max(compaction.L0Slow/max(s.opts.Compactions, 2), 1)
	o.Experimental.CompactionDebtConcurrency = 2 << 30 / uint64(max(s.opts.Compactions, 2))
	o.Experimental.SpanPolicyFunc = layout.EndTable
	// These count from the first level that has tables, so only a large store reaches the large sizes.
	o.TargetFileSizes = [...]int64{shape.TableBytes, 8 << 20, 16 << 20, 32 << 20, 128 << 20, compaction.TableMax, compaction.TableMax}
	for i := range o.Levels {
		l := &o.Levels[i]
		l.BlockSize = layout.BlockSize
		l.IndexBlockSize = indexBlockSize
		l.FilterPolicy = lookup.Filter{}
		l.Compression = func() *sstable.CompressionProfile { return s.compression.Profile(i, len(o.Levels)) }
	}
	o.Levels[0].IndexBlockSize = indexBlockL0
	s.tiering.tune(o)
	return o
}

// mostCompactions returns how many compactions may run at once. A filling disk allows only a few, since each needs space until it ends.
func (s *Store) mostCompactions() int {
	const few = 4
	if s.opts.Compactions > few && s.disk.lacksSpace() {
		return few
	}
	return s.opts.Compactions
}

// largestCompaction returns the size of 32 tables of the bottom level, or more, in a store of some bytes. It has no steps, which could make a disk full at once.
func largestCompaction(tableBytes int64) int64 {
	return min(max(tableBytes/32, 2<<30), 32*compaction.TableMax)
}

// pebbleLog forwards Pebble's log lines. Pebble calls Fatalf, which ends the process, when it cannot trust its state any more,
// for example after a failed sync of the manifest. Here Fatalf stops the store and blocks its goroutine for ever, with the locks
// that it holds: Pebble must not go on, and OnFatal ends the process.
type pebbleLog struct {
	latch *logfs.Latch
	log   func(string)
}

func (pebbleLog) Infof(string, ...any) {}

func (p pebbleLog) Errorf(format string, args ...any) { p.log(fmt.Sprintf(format, args...)) }

func (p pebbleLog) Fatalf(format string, args ...any) {
	_ = p.latch.Fail("pebble", fmt.Errorf(format, args...))
	select {}
}

func (o Options) shape() compaction.Shape {
	sizes := compaction.Sizes{MemTable: o.MemTableBytes, WriteBuffer: bufferBytes(o.MemTableBytes)}
	if o.Tier == nil {
		sizes.Cache = o.CacheBytes
	}
	return sizes.Shape()
}
