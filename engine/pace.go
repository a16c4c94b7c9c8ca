package engine

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/rondokv/rondo/engine/pace"
)

// Shares of a busy processor that sorting, flushes and compactions get together, in ratio to the time of requests.
const (
	usualShare  = 0.5
	urgentShare = 4 // just before writes would have to wait
)

// backgroundShare lets the share grow with what is behind: a little more for each request is better than a stop of all writes.
func (s *Store) backgroundShare() float64 {
	buffered := float64(s.buffer.used()) / float64(generations*generationBytes(s.opts.MemTableBytes))
	return shareAt(max(buffered, float64(s.sublevels.Load())/l0Stop))
}

// shareAt returns the share when the write buffer or level 0 is so full; at 1 writes wait.
func shareAt(full float64) float64 {
	const calm = 0.7
	behind := min(max(full-calm, 0)/(1-calm), 1)
	return usualShare + (urgentShare-usualShare)*behind*behind*behind
}

// pacer is a block property collector that collects nothing. Pebble calls it once for each block on the goroutine that writes a
// table, which is the only chance to let that goroutine yield.
type pacer struct{ pace.Worker }

var errNoSuffix = errors.New("engine: keys have no suffixes")

func (s *Store) newPacer() pebble.BlockPropertyCollector { return &pacer{s.pacer.Worker()} }

// FinishDataBlock yields.
func (p *pacer) FinishDataBlock(buf []byte) ([]byte, error) {
	p.Yield()
	return buf, nil
}

// The rest of the interface has nothing to do.

// Name implements pebble.BlockPropertyCollector; it is written into tables.
func (p *pacer) Name() string { return "rondo.pace" }

// AddPointKey implements pebble.BlockPropertyCollector.
func (p *pacer) AddPointKey(pebble.InternalKey, []byte) error { return nil }

// AddRangeKeys implements pebble.BlockPropertyCollector.
func (p *pacer) AddRangeKeys(sstable.Span) error { return nil }

// AddCollectedWithSuffixReplacement implements pebble.BlockPropertyCollector.
func (p *pacer) AddCollectedWithSuffixReplacement(_, _, _ []byte) error { return errNoSuffix }

// SupportsSuffixReplacement implements pebble.BlockPropertyCollector.
func (p *pacer) SupportsSuffixReplacement() bool { return false }

// AddPrevDataBlockToIndexBlock implements pebble.BlockPropertyCollector.
func (p *pacer) AddPrevDataBlockToIndexBlock() {}

// FinishIndexBlock implements pebble.BlockPropertyCollector.
func (p *pacer) FinishIndexBlock(buf []byte) ([]byte, error) { return buf, nil }

// FinishTable implements pebble.BlockPropertyCollector.
func (p *pacer) FinishTable(buf []byte) ([]byte, error) { return buf, nil }
