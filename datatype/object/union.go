package object

import (
	"bytes"
	"fmt"
	"slices"
)

// The value of a union element is a set of bits, and concurrent writes of it all survive. The element is a set of versions, each a plain
// element row. It shows the union of the versions above the key's clear.
//
// A version supersedes an older version if it has all bits of that version. A tombstone supersedes every older version, and only a later
// tombstone supersedes it. This is a partial order, and a merge keeps its maximal versions. So the merge is commutative, associative and
// idempotent. It commutes with a clear too, since a clear that covers a version covers all versions that this version supersedes.
//
// An element with one version is stored as that version. An element with more is a key row that has only siblings: one for each version,
// under the dot (its stamp, 1), with its encoded row as the bytes. The next write has the bits of all, and is a plain row again.

// severalVersions reports whether the row is that of a union element with more than one version.
func (e *ElementRow) severalVersions() bool { return e.Key != nil && e.Key.Siblings != nil }

// appendVersions appends the versions of a union element, oldest first.
func (e *ElementRow) appendVersions(dst []ElementRow) []ElementRow {
	switch {
	case e.severalVersions():
		return e.Key.Siblings.appendVersions(dst)
	case e.IsZero():
		return dst
	}
	return append(dst, *e)
}

// appendVersions appends the versions that the siblings encode. REQUIRES: unionOf has made the set, or holdsVersions has checked it.
func (s *SiblingSet) appendVersions(dst []ElementRow) []ElementRow {
	for i := range s.Values {
		var v ElementRow
		if err := v.DecodeRow(s.Values[i].Bytes); err != nil {
			panic("object: an unchecked version of a union element")
		}
		dst = append(dst, v)
	}
	return dst
}

// unionOf returns the element with these versions. REQUIRES: they are sorted by stamp, and none supersedes another.
func unionOf(versions []ElementRow) ElementRow {
	switch len(versions) {
	case 0:
		return ElementRow{}
	case 1:
		return versions[0]
	}
	set := &SiblingSet{Updated: versions[len(versions)-1].Stamp}
	for i := range versions {
		v := &versions[i]
		dot := Dot{Actor: v.Stamp, Seq: 1}
		set.Context = append(set.Context, dot)
		set.Values = append(set.Values, Sibling{Dot: dot, Stamp: v.Stamp, Bytes: v.AppendRow(nil)})
	}
	return ElementRow{Stamp: set.Updated, Key: &KeyRow{Siblings: set}}
}

// supersedes reports whether a version makes another version needless.
func (e *ElementRow) supersedes(old *ElementRow) bool {
	switch {
	case !old.Stamp.Before(e.Stamp):
		return false
	case e.Tombstone:
		return true
	case old.Tombstone || len(old.Value) > len(e.Value):
		return false
	}
	for i, b := range old.Value {
		if b&^e.Value[i] != 0 {
			return false
		}
	}
	return true
}

// maximal returns the element with the versions that no other version supersedes. It reorders its argument. The error is ErrCorrupt.
func maximal(versions []ElementRow) (ElementRow, error) {
	slices.SortFunc(versions, func(a, b ElementRow) int { return a.Stamp.Compare(b.Stamp) })
	kept := versions[:0]
	for i, v := range versions {
		later := versions[i+1:]
		switch {
		case v.Key != nil:
			return ElementRow{}, fmt.Errorf("%w: a union element that counts or expires", ErrCorrupt)
		case len(later) > 0 && later[0].Stamp == v.Stamp:
			if _, err := v.Merge(&later[0]); err != nil {
				return ElementRow{}, err
			}
		case !slices.ContainsFunc(later, func(w ElementRow) bool { return w.supersedes(&v) }):
			kept = append(kept, v)
		}
	}
	return unionOf(kept), nil
}

// MergeAs is Merge for an element of a kind. A union element loses no write.
func (e *ElementRow) MergeAs(kind byte, in *ElementRow) (lost bool, err error) {
	if !kinds[kind].union {
		return e.Merge(in)
	}
	var room [2]ElementRow
	merged, err := maximal(in.appendVersions(e.appendVersions(room[:0])))
	if err == nil {
		*e = merged
	}
	return false, err
}

// withVersion returns a union element after a write. A version that only an expiry hides stays, as it does on the replicas that merge
// the write. REQUIRES: no version is later than the write.
func (e *ElementRow) withVersion(written ElementRow, clear Stamp) ElementRow {
	var room [2]ElementRow
	kept := slices.DeleteFunc(e.appendVersions(room[:0]), func(v ElementRow) bool {
		return v.Stamp == written.Stamp || !clear.Before(v.Stamp) || written.supersedes(&v)
	})
	return unionOf(append(kept, written))
}

// unitedBits returns the union of the versions above a clear; false if there is none. REQUIRES: severalVersions.
func (e *ElementRow) unitedBits(clear Stamp) (bits []byte, ok bool) {
	for _, v := range e.appendVersions(nil) {
		if !v.plainAlive(clear) {
			continue
		}
		bits, ok = append(bits, make([]byte, max(0, len(v.Value)-len(bits)))...), true
		for i, b := range v.Value {
			bits[i] |= b
		}
	}
	return bits, ok
}

// holdsVersions reports whether a key row with siblings is exactly as unionOf makes it.
func (r *KeyRow) holdsVersions() bool {
	versions := make([]ElementRow, len(r.Siblings.Values))
	for i, v := range r.Siblings.Values {
		if len(v.Bytes) < rowHeaderLen || rowKind(v.Bytes[1]) != rowKindElement || versions[i].DecodeRow(v.Bytes) != nil {
			return false
		}
	}
	e, err := maximal(versions)
	return err == nil && e.severalVersions() && bytes.Equal(e.AppendRow(nil), r.AppendRow(nil))
}
