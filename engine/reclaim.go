package engine

import (
	"context"

	"github.com/rondokv/rondo/engine/object"
)

// reclaimSoon is told of each range that was dropped.
func (s *Store) reclaimSoon(lo, hi []byte) {
	if !coversSlots(lo, hi, 0, object.SlotCount) {
		return
	}
	select {
	case s.emptied <- struct{}{}:
	default:
	}
}

// runReclaim frees level 0 after all data rows were dropped. Pebble removes the tables of lower levels by itself, without reading them. Those of
// level 0 would stay until more is written.
func (s *Store) runReclaim() {
	defer s.wg.Done()
	ctx, cancel := context.WithCancel(context.Background())
	s.wg.Go(func() {
		<-s.stop
		cancel()
	})
	for {
		select {
		case <-s.stop:
			return
		case <-s.emptied:
		}
		s.pause(2 * dropDelay) // Pebble does its part first
		if s.refuse() != nil || s.fs.CanCreate() != nil || s.db.Metrics().Levels[0].TablesSize < s.opts.MemTableBytes {
			continue
		}
		if err := s.db.Compact(ctx, []byte{object.SpaceData}, []byte{object.SpaceData + 1}, true); err != nil && ctx.Err() == nil {
			s.complain.say("free the room of dropped rows: " + err.Error())
		}
	}
}
