package rows

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/rows/draft"
	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// A field expires without a write, so the number of fields in a key row may be out of date. An operation subtracts the fields that are due in
// the hash's object.Timetable. That table begins with the first expiry of a large hash, or else with a walk over the hash.

// expiryScan is what walks over the fields of one stale key have found, so that a run of operations on the key does not repeat them.
type expiryScan struct {
	key      []byte // of the key row
	survivor []byte // the sub of a field that was alive; nil for none
	long     bool   // the key has too many rows, with its tombstones, to be counted along with a write
}

// expiryScan returns what is remembered of a key, which may be nothing. It takes the place of any other key.
func (key Key) expiryScan() *expiryScan {
	row := key.rowKey(nil)
	if last := key.cache().lastScan; last == nil || !bytes.Equal(last.key, row) {
		key.cache().lastScan = &expiryScan{key: row}
	}
	return key.cache().lastScan
}

// countExpired makes a stale key fit for what its operation asks: whether any element is left, or how many are.
func (key Key) countExpired() error {
	k := key.state
	known := key.knownRanks(object.SubHashField)
	if known != nil {
		if current := k.DropLapsed(known.expiries); current {
			return nil
		}
	}
	switch {
	case hasAllRows(k):
		k.Recount(func(func([]byte, *object.ElementRow) bool) {})
		return nil
	case k.Scope == object.ScopeElements && k.ExpireAt() == 0:
		return nil // the elements that it names say what it needs to know
	case k.Scope != object.ScopeCount:
		if lives, err := key.fieldLives(); err != nil || lives {
			return err
		}
	}
	if _, change := k.RankedDigest(object.SubHashField); change != 0 { // the store lacks a part of the view
		return key.Recount()
	}
	expiries, err := key.readExpiries()
	if err != nil {
		return err
	}
	if known == nil {
		known = key.newRanks(key.rowKey(nil), object.SubHashField)
	}
	known.expiries = expiries
	if current := k.DropLapsed(expiries); current {
		return nil
	}
	return key.Recount()
}

// readExpiries walks over the stored fields of a stale key.
func (key Key) readExpiries() (*object.Timetable, error) {
	t := key.state.NewTimetable()
	var found []object.Lapse
	err := key.eachElement(false, func(sub []byte, e *object.ElementRow) bool {
		if found = key.state.AppendLapse(found, sub, e); len(found) == object.MaxLapses {
			t.Add(found)
			found = found[:0]
		}
		return true
	})
	t.Add(found)
	return t, err
}

// expiryIndex keeps the timetable of a hash in step with its writes. It serves no run.
type expiryIndex struct{}

func (expiryIndex) serves(*object.Run) bool { return false }

func (expiryIndex) load(Key, *object.Run) error { return nil }

func (expiryIndex) kinds() (elements, own byte) { return object.SubHashField, 0 }

func (expiryIndex) rebuild(Key) error { return nil }

func (expiryIndex) update(key Key) {
	k, known := key.state, key.knownRanks(object.SubHashField)
	if known == nil && k.BeginsExpiries() && k.Count(object.SubHashField) > key.opts.RankBlock { // a smaller hash costs only a short walk
		known = key.newRanks(key.rowKey(nil), object.SubHashField)
		known.expiries = k.NewTimetable()
	}
	if known != nil {
		known.expiries.Follow(k)
		known.digest, _ = k.RankedDigest(object.SubHashField)
	}
}

// fieldLives reports whether any field of a key is alive. It begins with the field that it found the last time: the expired fields before that
// are removed a few at a time, and each of these operations asks again.
func (key Key) fieldLives() (lives bool, err error) {
	k := key.state
	last := key.expiryScan()
	look := func(sub []byte, e *object.ElementRow) bool {
		if i, known := k.FindElement(sub); known {
			e = &k.Elements[i].Row
		}
		if lives = sub[0] == object.SubHashField && k.Shows(e); lives {
			last.survivor = bytes.Clone(sub)
		}
		return !lives && sub[0] == object.SubHashField
	}
	if last.survivor != nil && k.Row.Packed == nil {
		err = key.scan(elementcache.Range{Owner: last.key, From: last.survivor, To: []byte{object.SubHashField + 1}}, look)
	}
	if err == nil && !lives {
		err = key.eachElement(false, look)
	}
	return lives, err
}

// countsAlong reports whether a write is to count the fields of a stale key anew, because they have few rows.
func (key Key) countsAlong() bool {
	k := key.state
	switch {
	case k.Count(object.SubHashField) > draft.WalkAlong:
		return false
	case key.host.Standalone(): // it keeps no tombstones
		return true
	}
	last, rows := key.expiryScan(), 0
	if !last.long {
		err := key.eachElement(false, func([]byte, *object.ElementRow) bool {
			rows++
			return rows <= 2*draft.WalkAlong
		})
		last.long = err == nil && rows > 2*draft.WalkAlong
	}
	return !last.long
}
