package rows

import (
	"fmt"
	"math"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// DefaultStringBytes is the usual Options.StringBytes. Up to this length, a second row would cost about as much as a copy of the string.
const DefaultStringBytes = 16 << 10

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
	return n > o.StringBytes && n <= math.MaxInt32 && r.Siblings == nil && o.MayDetach != nil && o.MayDetach()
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
