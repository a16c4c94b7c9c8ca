package engine

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// Writes in the order of their keys make a staircase in level 0: each table overlaps only the previous table, and so adds a sublevel.
// Pebble stops writes by the number of sublevels, but compacts only where many tables cover one key.

const (
	// staircaseSteps is the number of sublevels from which a staircase is compacted. It is below the number that delays flushes.
	staircaseSteps = l0Compaction * 3 / 2
	staircaseTick  = 250 * time.Millisecond
	staircaseRetry = 5 * time.Second
)

// flattener compacts staircases.
type flattener struct {
	tables    *layout.Tables
	sublevels *atomic.Int32 // after the last flush
	canWrite  func() error
	complain  func(string)
}

// run returns when ctx ends.
func (f flattener) run(ctx context.Context) {
	for seen, wait := int32(0), staircaseTick; ; {
		if sleep.For(ctx, wait) != nil {
			return
		}
		sublevels := f.sublevels.Load()
		changed := sublevels != seen
		seen, wait = sublevels, sleep.UntilTick(staircaseTick)
		if changed && sublevels >= staircaseSteps && cmp.Or(f.tables.Usable(), f.canWrite()) == nil {
			if err := flatten(ctx, f.tables.DB); err != nil && ctx.Err() == nil {
				f.complain("compact level 0: " + damage.OneLine(err))
				seen, wait = 0, staircaseRetry
			}
		}
	}
}

// flatten compacts the highest staircase. One key is enough, because Pebble adds all tables of level 0 that are connected with it.
func flatten(ctx context.Context, db *pebble.DB) error {
	levels, err := db.SSTables()
	if err != nil {
		return err
	}
	key := topStep(levels[0])
	if key == nil {
		return nil
	}
	return db.Compact(ctx, key, append(bytes.Clone(key), 0), false)
}

// topStep returns the first key of the table in the highest sublevel; nil if that sublevel is low.
// A table that overlaps one table for each sublevel is left to Pebble.
func topStep(tables []pebble.SSTableInfo) (key []byte) {
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int { return cmp.Compare(a.LargestSeqNum, b.LargestSeqNum) })
	heights, top := make([]int, len(tables)), staircaseSteps-1
	for i := range tables {
		first, last, overlaps := tables[i].Smallest.UserKey, tables[i].Largest.UserKey, 1
		for j := range i {
			older := &tables[j]
			if bytes.Compare(older.Smallest.UserKey, last) > 0 || bytes.Compare(first, older.Largest.UserKey) > 0 {
				continue
			}
			heights[i] = max(heights[i], heights[j])
			overlaps++
		}
		heights[i]++
		if heights[i] > top && overlaps < heights[i] {
			key, top = first, heights[i]
		}
	}
	return key
}
