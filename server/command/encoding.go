package command

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Encodings are the limits up to which Redis keeps a collection in one piece. They decide the reply of OBJECT ENCODING, and whether a scan
// returns a collection in one call. They do not change how it is stored.
type Encodings struct {
	Hash, SortedSet PackLimit
	IntSetEntries   int
}

// PackLimit is the most elements of a packed collection, and the most bytes of a name or a value.
type PackLimit struct {
	Entries int
	Bytes   int64
}

// The defaults of Redis 7.0.
const (
	PackedMax     = 512 // hash-max-listpack-entries and set-max-intset-entries
	packedMaxZSet = 128 // zset-max-listpack-entries
	packedMaxLen  = 64  // hash-max-listpack-value and zset-max-listpack-value
)

// DefaultEncodings are those of Redis 7.0.
func DefaultEncodings() Encodings {
	return Encodings{Hash: PackLimit{PackedMax, packedMaxLen}, SortedSet: PackLimit{packedMaxZSet, packedMaxLen}, IntSetEntries: PackedMax}
}

// PackLimit returns the present limit of a type; false if the type has none.
func (l Limits) PackLimit(t object.Type) (PackLimit, bool) {
	e := DefaultEncodings()
	if l.Encodings != nil {
		e = l.Encodings()
	}
	switch t {
	case object.TypeHash:
		return e.Hash, true
	case object.TypeSortedSet:
		return e.SortedSet, true
	case object.TypeSet:
		return PackLimit{e.IntSetEntries, packedMaxLen}, true
	}
	return PackLimit{}, false
}

// Packs reports whether the elements are within the limit.
func (p PackLimit) Packs(all []Element) bool {
	return len(all) <= p.Entries && !slices.ContainsFunc(all, func(e Element) bool {
		return int64(max(len(e.Name), len(e.Value))) > p.Bytes
	})
}

// MayPack reports whether a collection that is too long to be loaded by default is within a raised limit.
func (p PackLimit) MayPack(k *object.KeyState) bool {
	return p.Entries > PackedMax && k.Alive() <= p.Entries
}
