package engine

import (
	"context"

	"github.com/rondokv/rondo/engine/object"
)

// reclaim frees level 0 after all data rows were dropped. Pebble removes the tables of lower levels by itself, without reading them. Those of
// level 0 would stay until more is written.
func (s *Store) reclaim(ctx context.Context) {
	s.pause(2 * dropDelay) // Pebble does its part first
	if s.refuse() != nil || s.fs.CanCreate() != nil || s.db.Metrics().Levels[0].TablesSize < s.opts.MemTableBytes {
		return
	}
	if err := s.db.Compact(ctx, []byte{object.SpaceData}, []byte{object.SpaceData + 1}, true); err != nil && ctx.Err() == nil {
		s.complain.say("free the room of dropped rows: " + err.Error())
	}
}
