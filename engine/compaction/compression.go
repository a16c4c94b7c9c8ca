package compaction

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

const (
	// leastSaving is the percentage by which a block must shrink to be stored compressed. Small rows with random values shrink by 16 %.
	leastSaving = 10
	// smallStore is how many write buffers the lower levels of a small store hold at most.
	smallStore = 3
	// recentFlushes is about how many flushed bytes show whether new rows compress.
	recentFlushes = 64 << 20
)

// Compression chooses the codec of each new table. Rows in the upper levels are rewritten soon, so these use the fastest one. Nine tenths of
// the data are at the bottom, where zstd pays off.
type Compression struct {
	// In a small store under load, level 0 has ever new versions of the same rows, and compressing them took a tenth of the CPU time.
	notSmall atomic.Bool
	futile   atomic.Bool // recent flushes have not shrunk their rows

	flushedIn, flushedOut uint64 // under Pebble's mutex
}

// Profile returns the compression of a new table in a level.
func (c *Compression) Profile(level, levels int) *sstable.CompressionProfile {
	switch bottom := level == levels-1; {
	case level == 0 && !c.notSmall.Load():
		return sstable.NoCompression
	case !bottom || c.futile.Load():
		return whileItSaves(*sstable.FastestCompression)
	}
	profile := *sstable.BalancedCompression // zstd, or the fastest codec if that saves nearly as much
	profile.MinReductionPercent = leastSaving
	return &profile
}

// whileItSaves makes Pebble try a codec on every tenth block. While these blocks save too little, Pebble treats the rest like index blocks,
// which it stores as they are.
func whileItSaves(p sstable.CompressionProfile) *sstable.CompressionProfile {
	p.OtherBlocks, p.AdaptiveReductionCutoffPercent, p.MinReductionPercent = sstable.NoCompression.OtherBlocks, leastSaving, leastSaving
	return &p
}

// Follow is called after each flush of the write buffer, with the size of that buffer.
func (c *Compression) Follow(m *pebble.Metrics, bufferBytes int) {
	c.notSmall.Store(m.Total().TablesSize-m.Levels[0].TablesSize > smallStore*int64(bufferBytes))
}

// Flushed is for EventListener.FlushEnd. The input includes the memtable's overhead, so small rows always seem to shrink.
func (c *Compression) Flushed(info pebble.FlushInfo) {
	if !c.notSmall.Load() { // the flush has not tried
		c.futile.Store(false)
		return
	}
	c.flushedIn += info.InputBytes
	for _, t := range info.Output {
		c.flushedOut += t.Size
	}
	c.futile.Store(100*c.flushedOut > (100-leastSaving)*c.flushedIn)
	if c.flushedIn > recentFlushes {
		c.flushedIn, c.flushedOut = c.flushedIn/2, c.flushedOut/2
	}
}
