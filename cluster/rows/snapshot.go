package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// Overlay returns a snapshot that shows the changed elements of a long collection in place of the stored ones. It does not depend on the store
// accepting them. Closing it closes stored.
func (key Key) Overlay(stored object.Snapshot) object.Snapshot {
	var changed []object.Write
	for i := range key.state.Elements {
		if e := &key.state.Elements[i]; e.Dirty() {
			changed = append(changed, object.Write{Key: key.rowKey(e.Sub), Row: e.Row.AppendRow(nil)})
		}
	}
	if changed == nil {
		return stored
	}
	return &overlay{stored, changed}
}

type overlay struct {
	object.Snapshot
	changed []object.Write // sorted
}

func (o *overlay) find(key []byte) (int, bool) {
	return slices.BinarySearchFunc(o.changed, key, func(w object.Write, key []byte) int { return bytes.Compare(w.Key, key) })
}

func (o *overlay) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	next, _ := o.find(lo)
	more := true
	changedBefore := func(end []byte) {
		for ; more && next < len(o.changed) && bytes.Compare(o.changed[next].Key, end) < 0; next++ {
			more = fn(o.changed[next].Key, o.changed[next].Row)
		}
	}
	err := o.Snapshot.Scan(lo, hi, func(key, row []byte) bool {
		changedBefore(key)
		if more && (next == len(o.changed) || !bytes.Equal(o.changed[next].Key, key)) {
			more = fn(key, row)
		}
		return more
	})
	if err == nil {
		changedBefore(hi)
	}
	return err
}
