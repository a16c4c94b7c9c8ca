package rows

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// LargeString is a key row with a large plain string. The two are apart, so that decoding the row does not touch the string.
type LargeString struct {
	Row   []byte // encoded with an empty value
	Value []byte // shared, and never changed
}

// LargeStrings caches key rows and string rows that are too large to be copied for each operation. It is called within the steps of the slot's partition.
type LargeStrings interface {
	// Get returns the row under an engine key, if the cache has its stored version. peek is always false.
	Get(slot object.Slot, key []byte, peek bool) (LargeString, bool)
	// Put offers the row that was just read under an engine key. It keeps s, but not key.
	Put(slot object.Slot, key []byte, s LargeString)
}

// largeString is the length from which a string is offered to LargeStrings.
const largeString = 1 << 20

// readRow decodes the stored key row or string row whose engine key is s.key. It returns what is left of room, and whether there is a row.
func (key Key) readRow(to *object.KeyRow, s *Scratch, room []byte, first bool) (left []byte, exists bool, err error) {
	if loaded := s.head && key.opts.PackedHead != nil && key.readHead(to, s); loaded {
		return room, true, nil
	}
	arena, cache := key.state.Arena, key.opts.LargeStrings
	if cache != nil {
		if large, ok := cache.Get(key.slot, s.key, false); ok {
			err = to.DecodeRowIn(arena, large.Row)
			to.Value.Bytes = large.Value
			return room, true, err
		}
	}
	row, err := key.host.Get(room, s.key)
	if err == nil && row != nil {
		err = to.DecodeRowIn(arena, row)
	}
	switch {
	case err != nil || row == nil:
		return room, false, err
	case cap(row) == cap(room):
		room = row[len(row):]
	case cache != nil && len(to.Value.Bytes) >= largeString: // the buffer is the cache's from now on
		bare := *to
		bare.Value.Bytes = nil
		cache.Put(key.slot, s.key, LargeString{Row: bare.AppendRow(nil), Value: slices.Clip(to.Value.Bytes)})
	case first:
		s.Rows = row[:0] // the row did not fit: keep its buffer for the next operation
		room = row[len(row):]
	}
	if !first { // a key of any size can be deleted
		s.Budget.Take(len(row))
	}
	return room, true, s.Budget.Err()
}
