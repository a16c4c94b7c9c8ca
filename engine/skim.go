package engine

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
)

// Skimmer scans a store without reading the pieces of long rows.
type Skimmer struct{ store *Store }

// NewSkimmer returns the Skimmer of a store.
func NewSkimmer(s *Store) Skimmer { return Skimmer{s} }

// Skim is like Store.Scan, except that fn gets nil for a long row. size is the length of the row in either case.
func (k Skimmer) Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
	size := 0
	short := func(it *pebble.Iterator) ([]byte, error) {
		v, err := it.ValueAndErr()
		if p, long := layout.ParseStub(v); long && layout.HasRowCodec(it.Key()) {
			size = p.Length
			return nil, err
		}
		size = len(v)
		return rowAt(it)
	}
	return k.store.scan(k.store.iterate, scanMode{read: short}, lo, hi, func(key, row []byte) bool { return fn(key, row, size) })
}
