package engine

import (
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// splitRetry is the pause after a table could not be split.
const splitRetry = time.Minute

// splitter rewrites the tables that cross a border, as tables up to store format 12 may. Compactions alone might never reach them.
type splitter struct {
	tables   *layout.Tables
	canWrite func() error
	complain func(string)
}

// run returns when no table crosses a border, or ctx ends.
func (s splitter) run(ctx context.Context) {
	for {
		err := s.splitAll(ctx)
		if err == nil || ctx.Err() != nil || s.tables.Usable() != nil {
			return
		}
		s.complain("move the node's state into its own tables: " + damage.OneLine(err))
		if sleep.For(ctx, splitRetry) != nil {
			return
		}
	}
}

func (s splitter) splitAll(ctx context.Context) error {
	for _, border := range layout.Borders() {
		levels, err := s.tables.Levels()
		if err != nil {
			return err
		}
		if len(layout.Crossing(levels, border)) == 0 {
			continue
		}
		if err := s.split(ctx, border); err != nil {
			return err
		}
	}
	return nil
}

// split compacts a deletion of the border through all levels. Pebble does not rewrite a table unless it has something to merge.
func (s splitter) split(ctx context.Context, border []byte) error {
	if err := s.canWrite(); err != nil {
		return err
	}
	if err := s.tables.DB.Delete(border, pebble.NoSync); err != nil {
		return err
	}
	return s.tables.DB.Compact(ctx, border, append(slices.Clip(border), 0), false)
}
