package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/draft"
	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// A field expires without a write, so the number of fields in a key row may be out of date. Only an operation that asks for the number counts
// all fields again.

// expiryScan is what walks over the fields of one stale key have found, so that a run of operations on the key does not repeat them.
type expiryScan struct {
	key      []byte           // of the key row
	era      object.EraID     // of the walks; in a later era, fields may show again
	was, now []object.Summary // what the key row said, and what the next write is to store; nil if the fields were not counted
	dead     object.Dead
	survivor []byte // the sub of a field that was alive; nil for none
	long     bool   // the key has too many rows, with its tombstones, to be counted along with a write
}

// expiryScan returns what is remembered of a key, which may be nothing. It takes the place of any other key.
func (key Key) expiryScan() *expiryScan {
	row, era := key.rowKey(nil), key.host.Now().EraID()
	if last := key.cache().lastScan; last == nil || last.era != era || !bytes.Equal(last.key, row) {
		key.cache().lastScan = &expiryScan{key: row, era: era}
	}
	return key.cache().lastScan
}

// recall takes over the result of the last count if it was over the same elements.
func (key Key) recall() bool {
	k := key.state
	last := key.cache().lastScan
	if last == nil || last.era != key.host.Now().EraID() || !slices.Equal(last.was, k.Row.Summaries) || !bytes.Equal(last.key, key.rowKey(nil)) {
		return false
	}
	k.Row.Summaries, k.Row.Dead = last.now, last.dead
	return !k.Stale()
}

// countExpired makes a stale key fit for what its operation asks: whether any element is left, or how many are.
func (key Key) countExpired() error {
	k := key.state
	switch {
	case key.recall():
		return nil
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
	was := slices.Clone(k.Row.Summaries) // they may be in an arena
	if err := key.Recount(); err != nil {
		return err
	}
	last := key.expiryScan()
	last.was, last.now, last.dead = was, k.Row.Summaries, k.Row.Dead
	return nil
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
