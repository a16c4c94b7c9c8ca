package rows

import (
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

// An overwrite needs nothing of the former row. If reading that row would wait for the disk, the key stays unread, and Put stores a deferred
// row. See docs/design/overwrites.md.

// Defers reports whether an overwrite should leave a key row unread. It must return false if the slot may have a stamp above upTo.
// It is called like Reader.Get.
type Defers func(slot object.Slot, key []byte, upTo object.HLC) bool

var errNoOverwrite = errors.New("rows: a write needs a key row that it has not read")

// leavesUnread decides whether the key row under s.key stays unread.
func (key Key) leavesUnread(s *Scratch) bool {
	return s.Overwritten != 0 && key.opts.Defers(key.slot, s.key, s.Overwritten) && !key.keepsSiblings()
}

// putDeferred is Put for a key that was not read.
func (key Key) putDeferred(w Write, buf []byte) []byte {
	k := key.state
	if !Changed(k) {
		return buf
	}
	buf = roomFor(buf, object.RowKeyLen(key.ref)+k.Row.EncodedLen())
	start := len(buf)
	buf = key.appendRowKey(buf)
	at := buf[start:len(buf):len(buf)]
	buf = object.AppendDeferredSub(buf)
	end := len(buf)
	buf = k.Row.AppendRow(buf)
	row := buf[end:len(buf):len(buf)]
	if !object.IsOverwrite(row) {
		key.host.Corrupt(key.ref, errNoOverwrite)
		return buf
	}
	key.put(buf[start:end:end], row)
	now := PresenceOf(k) // the totals change when the row is settled
	key.host.Count(Count{Slot: key.slot, DB: key.ref.DB, Key: at, Before: now, After: now, News: NewsOf(k), Latest: LatestOf(&k.Row)})
	journalChanges(w, key)
	return buf
}
