package rows

import (
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

// An overwrite seldom needs the former row. If reading that row would wait for the disk, the key stays unread, and Put stores a deferred
// row. See docs/design/overwrites.md.

// Defers reports whether an overwrite should leave a key row unread. It is called like Reader.Get.
type Defers func(Overwrite) bool

// Overwrite is the question of Defers.
type Overwrite struct {
	Slot object.Slot
	Key  []byte     // the engine key of the key row
	UpTo object.HLC // the row must be read if the slot may have a later stamp
	// Resets says that the row must be read if it may have totals. Another node may continue its total before the overwrite arrives there,
	// and only the writer can record how much of that total is reset.
	Resets bool
}

var errNoOverwrite = errors.New("rows: a write needs a key row that it has not read")

// leavesUnread decides whether the key row under s.key stays unread.
func (key Key) leavesUnread(s *Scratch) bool {
	upTo := max(s.Overwritten, s.Superseded)
	if upTo == 0 {
		return false
	}
	resets := s.Overwritten != 0 && !key.host.Standalone()
	return key.opts.Defers(Overwrite{Slot: key.slot, Key: s.key, UpTo: upTo, Resets: resets}) && !key.keepsSiblings()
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
