package engine

import (
	"context"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/blockkeys"
	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/internal/tier"
)

// TierOf returns the storage tier of a store, or nil. The store runs and closes it.
func TierOf(s *Store) *tier.Tier { return s.tiering.tier }

// tiering is the storage tier of a store. Its methods also work without a tier.
type tiering struct {
	tier   *tier.Tier // nil: none
	moving sync.WaitGroup
}

// open returns the file system through which all tables must be read.
func (t *tiering) open(site tier.Site, o *tier.Options) (_ vfs.FS, err error) {
	if o == nil {
		return site.FS, tier.CheckUnused(site)
	}
	t.tier, err = tier.Open(site, *o)
	if err != nil {
		return site.FS, err
	}
	if hints, ok := site.FS.(logfs.PageCache); ok {
		return pageCacheFS{t.tier.FS(), hints}, nil
	}
	return t.tier.FS(), nil
}

// pageCacheFS passes the hints about logs to the file system below the tier.
type pageCacheFS struct {
	vfs.FS
	logfs.PageCache
}

func (t *tiering) on() bool { return t.tier != nil }

// tune adapts Pebble to tables that are slow to read.
func (t *tiering) tune(o *pebble.Options) {
	if t.on() {
		o.BlockPropertyCollectors = append(o.BlockPropertyCollectors, blockkeys.NewCollector)
		o.Experimental.ReadSamplingMultiplier = -1            // reads must cause no compactions
		o.L0StopWritesThreshold = 4 * compaction.L0Stop       // compaction.Gate stops writes instead
		o.Experimental.TombstoneDenseCompactionThreshold = -1 // the reclaimer decides when dead rows are worth a download
	}
}

// blockFilters lets an iterator over [lo, hi) skip the blocks that only surround that range.
func (t *tiering) blockFilters(lo, hi []byte) []pebble.BlockPropertyFilter {
	if !t.on() {
		return nil
	}
	f := blockkeys.NewFilter(lo, hi)
	if f == nil {
		return nil
	}
	return append(make([]pebble.BlockPropertyFilter, 0, 2), f) // Pebble appends its own filter
}

// start moves tables until ctx ends.
func (t *tiering) start(ctx context.Context, host tier.Host) {
	t.moving.Go(func() { t.tier.Run(ctx, host) })
}

// interrupt ends all remote reads, so that Close waits for no compaction.
func (t *tiering) interrupt() {
	if t.on() {
		t.tier.Interrupt()
	}
}

// close returns when nothing changes the directory any more. REQUIRES: the context of start has ended.
func (t *tiering) close() error {
	if !t.on() {
		return nil
	}
	t.moving.Wait()
	return t.tier.Close()
}

// fetches returns how many blocks were read from the tier.
func (t *tiering) fetches() int64 {
	if !t.on() {
		return 0
	}
	return t.tier.Fetches()
}

// savedBytes returns how much less disk space the store takes than Pebble counts.
func (t *tiering) savedBytes() int64 {
	if !t.on() {
		return 0
	}
	s := t.tier.Status()
	return s.RemoteBytes - s.StubBytes - s.CacheBytes
}
