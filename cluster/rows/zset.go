package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// zsetIndex orders the members of a sorted set by score. Each member has one index row: see object.IndexSub.
type zsetIndex struct{}

func (zsetIndex) serves(r *object.Run) bool { return r.ByScore() }

func (zsetIndex) kinds() (elements, own byte) { return object.SubZSetMember, object.SubZSetScore }

// update keeps the index by score in step with the members of a sorted set that have rows of their own: see object.IndexSub. It comes before
// the key row is written, which says whether there is an index.
//
// The index row that a member's stored version has goes even if that version is dead: else it would stay for ever. One is left only where
// a member was written unseen, after a clear. The clear covers it.
func (x zsetIndex) update(key Key) {
	k := key.state
	unpacked := k.Row.Packed != nil // the members had no rows until now
	if k.Reindex() {
		x.drop(key)
		unpacked = true
	}
	if !k.Row.Indexed {
		changes := changesMember(k)
		if !unpacked && !changes {
			return
		}
		some, err := x.indexStored(key)
		if err != nil {
			key.host.Corrupt(key.ref, err) // the next write of a member tries again
			return
		}
		if !some && !changes {
			return
		}
		k.StartIndex()
	}
	row := key.rowKey(nil)
	known := key.ranksOf(row, object.SubZSetScore)
	if unpacked {
		known = nil
	}
	for i := range k.Elements {
		e := &k.Elements[i]
		if !e.Dirty() || e.Sub[0] != object.SubZSetMember {
			continue
		}
		was, lived := e.StoredScore()
		score, stays := k.IndexedScore(&e.Row)
		moves := !stays || !bytes.Equal(was, score)
		var gone, now []byte
		if was != nil && moves && !unpacked {
			gone = object.IndexSub(was, e.Sub)
			key.put(append(slices.Clip(row), gone...), nil)
			key.noteRemoved(gone)
		}
		if stays {
			now = object.IndexSub(score, e.Sub)
			putIndexRow(key, row, now, &e.Row)
		}
		if known == nil {
			continue
		}
		lives := stays && k.Clear.Before(e.Row.Stamp)
		if lived && (moves || !lives) {
			known.remove(object.IndexSub(was, e.Sub))
		}
		if lives && (moves || !lived) {
			known.add(now)
		}
	}
	if known != nil {
		known.digest, _ = k.RankedDigest(object.SubZSetMember)
	}
}

// putIndexRow stores the index row of a member under a sub. owner is the engine key of the key row.
func putIndexRow(key Key, owner, sub []byte, member *object.ElementRow) {
	r, keyLen := object.IndexRow(member), len(owner)+len(sub)
	b := append(append(make([]byte, 0, keyLen+r.EncodedLen()), owner...), sub...)
	b = r.AppendRow(b)
	key.put(b[:keyLen:keyLen], b[keyLen:])
	key.noteStored(sub, &r)
}

func (zsetIndex) drop(key Key) {
	k := key.state
	row := key.rowKey([]byte{object.SubZSetScore})
	key.host.Put(object.Write{Key: row, End: key.rowKey([]byte{object.SubZSetScore + 1})})
	k.Row.Indexed = false
}

// rebuild makes the index of a key anew whose members do not change, if a clear has changed their scores.
func (x zsetIndex) rebuild(key Key) error {
	k := key.state
	if !k.Reindex() {
		return nil
	}
	x.drop(key)
	some, err := x.indexStored(key)
	if some {
		k.StartIndex()
	}
	return err
}

func changesMember(k *object.KeyState) bool {
	for i := range k.Elements {
		if e := &k.Elements[i]; e.Dirty() && e.Sub[0] == object.SubZSetMember {
			return true
		}
	}
	return false
}

// indexStored makes the index rows of the members that are stored and do not change. It reports whether there are any.
func (zsetIndex) indexStored(key Key) (some bool, err error) {
	k := key.state
	err = key.eachElement(false, func(sub []byte, e *object.ElementRow) bool {
		if sub[0] != object.SubZSetMember {
			return sub[0] < object.SubZSetMember
		}
		some = true
		score, stays := k.IndexedScore(e)
		if i, known := k.FindElement(sub); stays && (!known || !k.Elements[i].Dirty()) {
			putIndexRow(key, key.rowKey(nil), object.IndexSub(score, sub), e)
		}
		return true
	})
	return some, err
}
