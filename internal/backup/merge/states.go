package merge

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/backup"
)

// states are the saved states that belong to the whole cluster.
type states struct {
	catalog, librarySet, layout []byte
	members                     int
	informed                    bool // some member had a usable catalog
}

// add merges a member's states, and saves the result.
func (s *states) add(from *engine.CopyReader, to *engine.Store) (err error) {
	load := func(name string) []byte {
		value, loadErr := from.LoadState(name)
		err = errors.Join(err, loadErr)
		return value
	}
	records, missing := load(backup.CatalogState), load(backup.CatalogMissingState)
	set, layout := load(backup.LibrarySetState), load(backup.LayoutState)
	if err == nil {
		s.catalog, err = catalog.MergeStored(s.catalog, records)
	}
	if err != nil {
		return fmt.Errorf("read the users, settings and functions: %w", err)
	}
	// An absent layout equals a layout of zeros.
	if s.members > 0 && !bytes.Equal(bytes.TrimLeft(layout, "\x00"), bytes.TrimLeft(s.layout, "\x00")) {
		return errors.New("the members differ in the setting databases.one-slot. Use another backup")
	}
	if bytes.Compare(set, s.librarySet) > 0 {
		s.librarySet = set
	}
	s.layout, s.members, s.informed = layout, s.members+1, s.informed || missing == nil
	return errors.Join(to.SaveState(backup.CatalogState, s.catalog), to.SaveState(backup.LibrarySetState, s.librarySet), to.SaveState(backup.LayoutState, s.layout))
}
