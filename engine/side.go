package engine

import (
	"fmt"

	"github.com/rondokv/rondo/engine/object"
)

// dropStaleSides deletes all side rows, unless the identity says that they were written along with every data row. Older builds reset that flag,
// and a copy begins without it.
func (s *Store) dropStaleSides() error {
	if s.id.get().Sides {
		return nil
	}
	ws := []object.Write{{Key: []byte{object.SpaceExpiry}, End: []byte{object.SpaceJournal + 1}}}
	c, err := s.commitWrites(ws, writesSize(ws), nil)
	if err == nil {
		err = s.latch.Guard("delete side rows", c.Harden().Wait)
	}
	if err != nil {
		return fmt.Errorf("engine: delete outdated counts, expiry index and journal: %w", err)
	}
	return s.id.update(func(id *identity) { id.Sides = true })
}
