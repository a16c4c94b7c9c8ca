package compaction

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/internal/stdx"
)

// Manual starts the compactions that Pebble would not start by itself.
type Manual struct {
	Tables   *layout.Tables
	CanFlush func() error // says why no flush can run now
	Complain func(string) // logs an error
}

// Writes in the order of their keys make a staircase in level 0: each table overlaps only the previous table, and so adds a sublevel.
// Pebble stops writes by the number of sublevels, but compacts only where many tables cover one key.

const (
	// StaircaseSteps is the number of sublevels from which a staircase is compacted. It is below the number that delays flushes.
	StaircaseSteps = L0Compaction * 3 / 2
	staircaseTick  = 250 * time.Millisecond
	staircaseRetry = 5 * time.Second
)

// FlattenStaircases compacts each staircase, until ctx ends.
func (m Manual) FlattenStaircases(ctx context.Context, level0 *Level0) {
	for seen, wait := 0, staircaseTick; ; {
		if stdx.Sleep(ctx, wait) != nil {
			return
		}
		sublevels := level0.Sublevels()
		changed := sublevels != seen
		seen, wait = sublevels, stdx.UntilTick(staircaseTick)
		if changed && sublevels >= StaircaseSteps && cmp.Or(m.Tables.Usable(), m.CanFlush()) == nil {
			if err := flatten(ctx, m.Tables.DB); err != nil && ctx.Err() == nil {
				m.Complain("compact level 0: " + damage.OneLine(err))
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
	heights, top := make([]int, len(tables)), StaircaseSteps-1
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

// upgradeRetry is the pause after tables could not be upgraded.
const upgradeRetry = time.Minute

// UpgradeTables runs the migrations of tables. It returns when they have succeeded, or ctx ends.
func (m Manual) UpgradeTables(ctx context.Context) {
	tables := upgrade.Tables{Borders: layout.Borders(), Crossed: m.crossed, Split: func(border []byte) error { return m.split(ctx, border) }}
	for {
		err := tables.Upgrade()
		if err == nil || ctx.Err() != nil || m.Tables.Usable() != nil {
			return
		}
		m.Complain(damage.OneLine(err))
		if stdx.Sleep(ctx, upgradeRetry) != nil {
			return
		}
	}
}

func (m Manual) crossed(border []byte) (bool, error) {
	levels, err := m.Tables.Levels()
	return err == nil && len(layout.Crossing(levels, border)) > 0, err
}

// split compacts a deletion of the border through all levels. Pebble does not rewrite a table unless it has something to merge.
func (m Manual) split(ctx context.Context, border []byte) error {
	if err := m.CanFlush(); err != nil {
		return err
	}
	if err := m.Tables.DB.Delete(border, pebble.NoSync); err != nil {
		return err
	}
	return m.Tables.DB.Compact(ctx, border, append(slices.Clip(border), 0), false)
}
