package blockkeys

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/rondokv/rondo/engine/object"
)

// Filter selects the blocks that may have rows in a range of one key. An iterator with a Filter must have that range as its bounds.
type Filter struct {
	hash     uint64 // of the key row
	from, to []byte // subs; from is shortened, and empty if the range has the key row
}

// NewFilter returns the Filter of [lo, hi), or nil if the range is not within one key. It keeps neither argument.
func NewFilter(lo, hi []byte) *Filter {
	n := object.KeyRowLen(hi)
	if n == 0 || !bytes.HasPrefix(lo, hi[:n]) {
		return nil
	}
	from := shorten(lo[n:])
	subs := slices.Concat(from, hi[n:])
	return &Filter{hash: xxhash.Sum64(hi[:n]), from: subs[:len(from)], to: subs[len(from):]}
}

// Name implements pebble.BlockPropertyFilter.
func (*Filter) Name() string { return Name }

// Intersects implements pebble.BlockPropertyFilter.
func (f *Filter) Intersects(property []byte) (bool, error) { return f.matches(property), nil }

// SyntheticSuffixIntersects implements pebble.BlockPropertyFilter.
func (*Filter) SyntheticSuffixIntersects(_, _ []byte) (bool, error) { return true, nil }

// matches accepts a property that it cannot decode.
func (f *Filter) matches(property []byte) bool {
	keyRows, runs, ok := cutCounted(property, 2)
	for ; len(f.from) == 0 && len(keyRows) > 0; keyRows = keyRows[2:] {
		if binary.BigEndian.Uint16(keyRows) == uint16(f.hash) {
			return true
		}
	}
	for len(runs) > 0 {
		var r run
		r, runs, ok = cutRun(runs)
		if r.hash == uint32(f.hash) && bytes.Compare(f.from, r.last) <= 0 && bytes.Compare(r.first, f.to) < 0 {
			return true
		}
	}
	return !ok
}

// Lacks reports whether a block surely has neither a row nor a point deletion under key. It serves readers without an iterator.
// table has the table's user properties. block has the properties of the block's index entry, each as id u8 | length uvarint | bytes.
func Lacks(table map[string]string, block, key []byte) bool {
	id, f := table[Name], NewFilter(key, append(slices.Clip(key), 0))
	for id != "" && f != nil && len(block) > 0 {
		property, rest, _ := cutCounted(block[1:], 1)
		if block[0] == id[0] {
			return !f.matches(property)
		}
		block = rest
	}
	return false
}
