package engine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
)

// neededLogs gives an empty stripe the log in use, which present returns.
func (w *writeBuffer) neededLogs(present func() uint64) (needed layout.NeededLogs) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n := range needed {
		needed[n] = present()
	}
	for n, t := range w.parts.allStripes {
		if len(t.gens) > 0 {
			needed[n] = min(needed[n], t.gens[0].since)
		}
	}
	return needed
}

// firstNeeded returns the first log that a stripe or a register needs.
func (s *Store) firstNeeded() uint64 {
	needed := s.buffer.neededLogs(s.fs.CurrentLog)
	return min(slices.Min(needed[:]), s.registers.firstNeeded())
}

// saveNeeded notes which logs the next start has to read for each stripe, and which there are. A note that is lost or out of date only lets
// it read more and check less. It is written once a second, not with each flush, since each table with this row adds a sublevel to level 0.
func (s *Store) saveNeeded(o *pebble.WriteOptions) error {
	needed := s.buffer.neededLogs(s.fs.CurrentLog)
	if s.buffer.fixing.Load() > 0 { // a copy could get the note without the tables of the last flush
		return nil
	}
	b := s.db.NewBatch()
	err := errors.Join(needed.AddTo(b, s.fs.Kept().Numbers()), s.db.Apply(b, o), b.Close())
	if err != nil {
		return fmt.Errorf("engine: note which logs are needed: %w", err)
	}
	return nil
}
