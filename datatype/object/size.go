package object

import "slices"

// Size is how much a key takes in a store before compression, with the absent pages of a string. It is a function of the key row alone, so the sum over all keys can be kept
// exact by looking at a key row before and after each write.
type Size struct {
	Rows  int64 // each row has a copy of the key's engine key
	Bytes int64 // of these rows, without that copy
}

// Total returns the size in bytes of a key whose key row has an engine key of keyLen bytes.
func (s Size) Total(keyLen int) int64 { return s.Bytes + s.Rows*int64(keyLen) }

// elementOverhead is what the row of an element takes beside its sub and its value when it is first written.
const elementOverhead = rowHeaderLen + stampLen + rowCRCLen

// Size returns the size of the key row and of the rows of its counted elements. Tombstones of elements are left out, and so are elements that
// a tombstone covers. An expired element counts until the summary is made anew or the element is removed.
func (r *KeyRow) Size(database Stamp) Size {
	size := Size{Rows: 1, Bytes: int64(r.EncodedLen())}
	if n := r.Value.Unloaded; n != 0 { // a string counts the same, detached or not
		size.Bytes += int64(n) - 8
	}
	if len(r.Packed) > 0 {
		return size
	}
	for i := range r.Summaries {
		s := r.Summaries[i].shown(MaxOf(database, r.Tombstone))
		rows, bytes := int64(s.Count), max(0, s.Bytes)
		if s.Kind == SubZSetMember && r.Indexed {
			rows, bytes = 2*rows, 2*bytes
		}
		size.Rows += rows
		size.Bytes += bytes + rows*elementOverhead
	}
	return size
}

// Weight returns what an element adds to the Bytes of the summary at now: the length of its sub and of its value, or 0 if it is not counted.
// A page adds how far it lies beyond the other pages, so a paged string counts with its length, in whole pages. Only a clear removes pages.
func (s *Summary) Weight(sub []byte, e *ElementRow, now HLC) int64 {
	switch {
	case e == nil || sub[0] != s.Kind || !e.Alive(s.Floor, s.at(now)):
		return 0
	case s.Kind == SubStringPage && len(sub) == pageSubLen:
		return max(int64(pageIndex(sub)+1)*PageSize-s.Bytes, 0)
	case e.Key == nil:
		return int64(len(sub) + len(e.Value))
	case s.Kind == SubZSetMember:
		return int64(len(sub) + ScoreLen)
	case e.severalVersions():
		bits, _ := e.unitedBits(s.Floor)
		return int64(len(sub) + len(bits))
	}
	k := e.Key.look(s.Floor, s.at(now))
	text, _ := k.plainText()
	return int64(len(sub) + text.Len())
}

// Partial reports whether Size lacks elements that were written before store format 4.
func (r *KeyRow) Partial() bool {
	return slices.ContainsFunc(r.Summaries, func(s Summary) bool { return s.Partial })
}

// Complete adds to the partial summary of a kind the bytes that it lacks. It does nothing if the summary was made anew in the meantime.
func (r *KeyRow) Complete(kind byte, lacking int64) {
	r.Summaries = slices.Clone(r.Summaries)
	for i := range r.Summaries {
		if s := &r.Summaries[i]; s.Kind == kind && s.Partial {
			s.Bytes, s.Partial = s.Bytes+lacking, false
		}
	}
}

// sized reports whether the encoded summaries have their Bytes.
func (r *KeyRow) sized() bool {
	if len(r.Packed) > 0 {
		return false
	}
	for i := range r.Summaries {
		if s := &r.Summaries[i]; !s.Partial || s.Bytes != 0 {
			return true
		}
	}
	return false
}
