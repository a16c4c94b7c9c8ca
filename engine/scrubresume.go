package engine

import (
	"context"

	"github.com/rondokv/rondo/engine/object"
)

// scrubState is the name of the saved state with the record of the scrubs.
const scrubState = "scrub"

// ResumableScrub lets a scrub continue after a restart.
type ResumableScrub struct{ Store *Store }

// ScrubFrom is Store.Scrub of all tables, from a position that progress has reported. Position 0 begins a pass.
//
// A position is the number of the last checked table. A pass goes from the newest table to the oldest, so new tables never prolong it.
// The position does not pass a table that could not be read.
func (r ResumableScrub) ScrubFrom(ctx context.Context, rate int64, position uint64, progress func(done, all int64, position uint64), found func(object.Span)) error {
	c := &tableCheck{s: r.Store, ctx: ctx, rate: rate, found: found, position: position}
	c.tell = func(done, all int64) { progress(done, all, c.position) }
	c.advanced = c.tell
	return c.run(false)
}

// LoadRecord returns the last saved record, or nil.
func (r ResumableScrub) LoadRecord() ([]byte, error) { return r.Store.LoadState(scrubState) }

// SaveRecord stores the caller's record of its scrubs.
func (r ResumableScrub) SaveRecord(record []byte) error { return r.Store.SaveState(scrubState, record) }
