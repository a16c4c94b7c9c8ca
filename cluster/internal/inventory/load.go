package inventory

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// Load collects the totals and the entries of stored rows. It needs no lock.
type Load struct {
	First   object.Slot // of the partition
	Entries []object.Write
	Totals  []Update // each place once, if the rows were added in order

	flags  flags
	due    int64
	latest object.HLC
	owner  []byte
}

// Add adds a data row of any kind. tombstone is that of its database.
func (l *Load) Add(key, row []byte, tombstone object.Stamp) error {
	l.index(key, row)
	return l.Count(key, row, tombstone)
}

func (l *Load) index(key, row []byte) {
	expires, owner := classify(key)
	if owner != nil && !bytes.Equal(owner, l.owner) {
		entry := AppendLeftoversKey(nil, l.First, owner)
		l.Entries, l.owner = append(l.Entries, entryWrite(entry)), entry[kindLen:]
	}
	if at := ExpiryOf(row); at != 0 && expires != 0 {
		l.Entries = append(l.Entries, entryWrite(Entry{at, key}.AppendKey(make([]byte, 0, entryLen+len(key)), l.First)))
		l.flags |= expires
		if l.due == 0 || at < l.due {
			l.due = at
		}
	}
}

func isKeyRow(key []byte) bool {
	return len(key) > object.ScanKeyLen && key[0] == object.SpaceData && object.KeyRowLen(key) == 0
}

// Count is Add without the entries.
func (l *Load) Count(key, row []byte, tombstone object.Stamp) error {
	if !isKeyRow(key) {
		return nil
	}
	k := object.KeyState{Database: tombstone}
	if err := k.Row.DecodeRow(row); err != nil {
		return err
	}
	if k.Row.Partial() {
		l.flags |= unsized
	}
	l.latest = max(l.latest, rows.LatestOf(&k.Row))
	if at := placeOf(key); len(l.Totals) == 0 || l.Totals[len(l.Totals)-1].Place != at {
		l.Totals = append(l.Totals, Update{Place: at})
	}
	last := &l.Totals[len(l.Totals)-1]
	last.Totals = last.plus(totalsOf(key, rows.PresenceOf(&k)))
	return nil
}
