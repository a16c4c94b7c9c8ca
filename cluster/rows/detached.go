package rows

import (
	"fmt"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// DefaultStringBytes is the usual Options.StringBytes. Up to this length, a second row would cost about as much as a copy of the string.
const DefaultStringBytes = object.ShortStringBytes

// RenewedStringBytes is Options.StringBytes for a string whose expiry may be renewed again and again. Each renewal would copy a string
// that is in its key row, so a second row pays much earlier.
func RenewedStringBytes(stringBytes int) int { return stringBytes / 16 }

// InlineBytes returns how long a string may be inside a key row, for a value of Options.StringBytes.
func InlineBytes(stringBytes int, r *object.KeyRow) int {
	if r.Expiry.At != 0 {
		return RenewedStringBytes(stringBytes)
	}
	return stringBytes
}

// loadsString reports whether a string is loaded together with its key row. A string that is detached only because it expires is loaded
// in case of doubt, since a second evaluation would cost more than the read. An expired string is not: it may be in a storage tier.
func (key Key) loadsString(s *Scratch) bool {
	switch n := int(key.state.Row.Value.Unloaded); {
	case n == 0, s.noStrings:
		return false
	case s.strings, n > key.opts.StringBytes:
		return s.strings
	}
	k := object.KeyState{Row: key.state.Row, Database: key.state.Database}
	k.Look(key.host.Now())
	return !k.ExpiryPassed()
}

// LoadString reads the key's detached string, unless the state has it. REQUIRES: the key row was loaded in this step.
func (key Key) LoadString(s *Scratch) (err error) {
	if key.state.Row.Value.Unloaded != 0 {
		_, err = key.readString(s, nil, false)
	}
	return err
}

// readString is readRow for the string row.
func (key Key) readString(s *Scratch, room []byte, first bool) ([]byte, error) {
	var stored object.KeyRow
	s.key = object.AppendStringSub(key.appendRowKey(s.key[:0]))
	room, exists, err := key.readRow(&stored, s, room, first)
	if err == nil && !exists { // the key was loaded from its StringHead
		s.key = key.appendRowKey(s.key[:0])
		room, _, err = key.readRow(&stored, s, room, first)
	}
	if err == nil {
		err = key.state.Row.Value.Attach(&stored.Value)
	}
	if err != nil {
		return room, fmt.Errorf("read string: %w", err)
	}
	return room, nil
}

// AttachString is LoadString for a key row that was read from r under an engine key.
func AttachString(r Reader, key []byte, row *object.KeyRow) error {
	if row.Value.Unloaded == 0 {
		return nil
	}
	var stored object.KeyRow
	if err := Read(r, object.AppendStringSub(slices.Clip(key)), &stored); err != nil {
		return err
	}
	return row.Value.Attach(&stored.Value)
}

// detaches reports whether a loaded string gets a string row.
func (o *Options) detaches(r *object.KeyRow) bool {
	n := len(r.Value.Bytes)
	return n > InlineBytes(o.StringBytes, r) && o.StringBytes > 0 && n <= math.MaxInt32 && r.Siblings == nil
}

// putKeyRow adds the key row to the batch, and keeps the string row in step with it. It returns buf, and the key row's engine key.
// A new string row comes first, since it may be sent as it is.
func (key Key) putKeyRow(was *loadedRow, buf []byte) (_, at []byte) {
	r := &key.state.Row
	switch {
	case was.detached && was.stamps.value == r.Value.Stamp:
	case r.Value.Unloaded != 0:
		panic("rows: an unloaded string is not the stored string")
	case key.opts.detaches(r):
		buf = key.putString(buf)
	default:
		buf, at = key.putEncoded(was, buf)
		key.dropString(was)
		return buf, at
	}
	loaded := r.Value
	r.Value.Detach()
	buf, at = key.putEncoded(was, buf)
	r.Value = loaded
	return buf, at
}

func (key Key) putString(buf []byte) []byte {
	const detachedExtra = 16 // the sub, and the length in the key row
	r := &key.state.Row
	buf = roomFor(buf, 2*(object.RowKeyLen(key.ref)+r.EncodedLen())-r.Value.Len()+detachedExtra) // with the key row
	start := len(buf)
	buf = object.AppendStringSub(key.appendRowKey(buf))
	end := len(buf)
	buf = r.AppendWireRow(buf)
	key.put(buf[start:end:end], slices.Clip(buf[end:]))
	return buf
}

// dropString removes the string row that the key had when it was loaded.
func (key Key) dropString(was *loadedRow) {
	if was.detached {
		key.put(object.AppendStringSub(key.rowKey(nil)), nil)
	}
}

// LargeString is a key row with a large plain string. The two are apart, so that decoding the row does not touch the string.
type LargeString struct {
	Row   []byte // encoded with an empty value
	Value []byte // shared, and never changed
}

// LargeStrings caches key rows and string rows that are too large to be copied for each operation. It is called within the steps of the slot's partition.
type LargeStrings interface {
	// Get returns the row under an engine key, if the cache has its stored version.
	Get(slot object.Slot, key []byte) (LargeString, bool)
	// Put offers the row that was just read under an engine key. It keeps s, but not key.
	Put(slot object.Slot, key []byte, s LargeString)
}

// largeString is the length from which a string is offered to LargeStrings.
const largeString = 1 << 20

// readRow decodes the stored key row or string row whose engine key is s.key. It returns what is left of room, and whether there is a row.
func (key Key) readRow(to *object.KeyRow, s *Scratch, room []byte, first bool) (left []byte, exists bool, err error) {
	if loaded := s.head && key.readHead(to, s); loaded {
		return room, true, nil
	}
	arena, cache := key.state.Arena, key.opts.LargeStrings
	if large, ok := cache.Get(key.slot, s.key); ok {
		err = to.DecodeRowIn(arena, large.Row)
		to.Value.Bytes = large.Value
		return room, true, err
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
	case len(to.Value.Bytes) >= largeString: // the buffer is the cache's from now on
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
