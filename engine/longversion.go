package engine

import (
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// LongVersions tells the versions of long rows apart, without reading their pieces.
type LongVersions struct{ store *Store }

// NewLongVersions returns the LongVersions of a store.
func NewLongVersions(s *Store) LongVersions { return LongVersions{s} }

// Of returns a name that no other version of a data row has. It returns false if the row is short, absent or unreadable; Store.Get tells which.
func (v LongVersions) Of(key []byte) (version [16]byte, ok bool) {
	s := v.store
	if s.closed.Load() || !layout.IsBuffered(key) || !s.long.may(key) {
		return version, false
	}
	row, found := s.buffer.Get(nil, key)
	if found == rowbuffer.Unknown {
		stored, closer, err := s.db.Get(key)
		if err != nil {
			return version, false
		}
		defer func() { _ = closer.Close() }() // the value was read
		row = stored
	}
	p, ok := layout.ParseStub(row)
	return p.Number, ok && !s.damage.IsLost(key)
}
