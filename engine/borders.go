package engine

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// borders returns the keys behind the stripes at which a table must end, in ascending order. None of them is the key of a row.
// They keep the values of clients out of the tables that a start needs, so neither damage nor a move to the tier affects both.
func borders() [][]byte {
	return [][]byte{
		{spaceLong},                               // behind the hints
		{object.SpaceState, stateBundles},         // before the bundles
		{object.SpaceState, stateBundles, 0xff},   // behind the bundles
		{object.SpaceState, object.StateRegister}, // before the registers
		{spacePieces},
		{spacePieces, localPieces},
		{spacePending},
	}
}

// endTable returns where the table that begins with a key must end. Each stripe has its own tables too. Otherwise overlapping tables could chain
// all stripes into one compaction, for which a full disk has no space.
func endTable(first []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	switch next := bufferSlot(first)/stripeSlots + 1; {
	case !isBuffered(first):
		end = nextBorder(first)
	case next < dataStripes:
		end = object.AppendSlotKey(nil, uint16(next*stripeSlots))
	case next == headStripe:
		end = []byte(object.HeadPrefix)
	default:
		end = []byte{first[0] + 1}
	}
	return pebble.SpanPolicy{PreferFastCompression: object.IsSide(first)}, end, nil // side rows are few, and rewritten often
}

// nextBorder returns the first border above a key, or nil.
func nextBorder(key []byte) []byte {
	for _, border := range borders() {
		if bytes.Compare(key, border) < 0 {
			return border
		}
	}
	return nil
}

// crossing returns the numbers of the files with keys on both sides of a border.
func crossing(levels [][]pebble.SSTableInfo, border []byte) (files []uint64) {
	for _, level := range levels {
		for i := range level {
			if t := &level[i]; bytes.Compare(t.Smallest.UserKey, border) < 0 && bytes.Compare(border, t.Largest.UserKey) < 0 {
				files = append(files, uint64(t.BackingSSTNum))
			}
		}
	}
	return files
}

// splitRetry is the pause after a table could not be split.
const splitRetry = time.Minute

// splitter rewrites the tables that cross a border, as tables up to store format 12 may. Compactions alone might never reach them.
type splitter struct {
	tables   *tableSet
	canWrite func() error
	complain func(string)
}

// run returns when no table crosses a border, or ctx ends.
func (s splitter) run(ctx context.Context) {
	for {
		err := s.splitAll(ctx)
		if err == nil || ctx.Err() != nil || s.tables.usable() != nil {
			return
		}
		s.complain("move the node's state into its own tables: " + oneLine(err))
		if sleep.For(ctx, splitRetry) != nil {
			return
		}
	}
}

func (s splitter) splitAll(ctx context.Context) error {
	for _, border := range borders() {
		levels, err := s.tables.levels()
		if err != nil {
			return err
		}
		if len(crossing(levels, border)) == 0 {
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
	if err := s.tables.db.Delete(border, pebble.NoSync); err != nil {
		return err
	}
	return s.tables.db.Compact(ctx, border, append(slices.Clip(border), 0), false)
}
