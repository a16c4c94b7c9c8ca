package lookup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/rondokv/rondo/datatype/object"
)

// The block property records which keys have rows in each block of a table, so that a read of one key can skip the other blocks.
//
// The record is a block property of Pebble. It is stored in the table's index, which stays local when the blocks move to the storage tier:
//
//	property   count uvarint | count times: hash u16 of a key row | runs
//	run        hash u32 of the key row | length u8 | first sub | length u8 | last sub, empty if it equals the first
//
// A run stands for the block's elements of one key and one kind. Its subs are cut to 24 bytes. A hash is the low bits of the XXH64 of
// the key row's engine key, big-endian. An empty property matches every read. Whole tables and blocks of the index have that property.
//
// Invariant: a Filter accepts every block that has a row or a point deletion in the Filter's range. Range deletions are not stored in
// these blocks, and Pebble applies them whatever a Filter says. No block of a table without the property is skipped.
//
// # False matches
//
// With 30 keys in a block, a new key matches 1 in 200,000 times after the table's filter, for each remote level. A scan that includes the
// key row has no filter, and matches 1 in 2,000 times. With 30 collections in a block, the rate of a run is under 1 in 100 million.
//
// Older releases ignore the property, and a store without a tier does not write it.

// BlockProperty is the name of the property. Tables store it, so other bytes need another name.
const BlockProperty = "rondo.BlockKeys1"

// subBytes is enough for the id of a stream entry, and for the position of a pushed list element.
const subBytes = 24

// shorten keeps the order of subs, but may make them equal.
func shorten(sub []byte) []byte { return sub[:min(len(sub), subBytes)] }

// keyRun stands for consecutive elements of one key and one kind.
type keyRun struct {
	hash        uint32
	first, last []byte // shortened
}

func (r *keyRun) append(dst []byte) []byte {
	dst = appendSub(binary.BigEndian.AppendUint32(dst, r.hash), r.first)
	if bytes.Equal(r.first, r.last) {
		return appendSub(dst, nil)
	}
	return appendSub(dst, r.last)
}

func appendSub(dst, sub []byte) []byte { return append(append(dst, byte(len(sub))), sub...) }

// cutRun decodes the first run of b.
func cutRun(b []byte) (r keyRun, rest []byte, ok bool) {
	if len(b) < 4 {
		return r, nil, false
	}
	r.hash = binary.BigEndian.Uint32(b)
	r.first, rest, ok = cutCounted(b[4:], 1)
	if ok {
		r.last, rest, ok = cutCounted(rest, 1)
	}
	if len(r.last) == 0 {
		r.last = r.first
	}
	return r, rest, ok
}

// cutCounted decodes a uvarint, and returns that many items.
func cutCounted(b []byte, itemBytes int) (items, rest []byte, ok bool) {
	count, start := binary.Uvarint(b)
	if start <= 0 || count > uint64((len(b)-start)/itemBytes) {
		return nil, nil, false
	}
	end := start + int(count)*itemBytes
	return b[start:end], b[end:], true
}

// NewBlockCollector returns the writer of the property for one table.
func NewBlockCollector() sstable.BlockPropertyCollector { return new(collector) }

// collector holds the property of the current block.
type collector struct {
	keyRows, runs []byte // encoded
	open          keyRun
	prefix        []byte // the key row and the kind of the open run; empty if no run is open
}

func (*collector) Name() string { return BlockProperty }

// AddPointKey treats a deletion like a row. Skipping a deletion would bring an older row back.
func (c *collector) AddPointKey(stored sstable.InternalKey, _ []byte) error {
	key := stored.UserKey
	if n := object.KeyRowLen(key); n > 0 {
		c.addElement(key, n)
	} else if len(key) > 0 && key[0] == object.SpaceData {
		c.keyRows = binary.BigEndian.AppendUint16(c.keyRows, uint16(xxhash.Sum64(key)))
	}
	return nil
}

func (c *collector) addElement(key []byte, keyRowLen int) {
	prefix, sub := key[:keyRowLen+1], shorten(key[keyRowLen:])
	if !bytes.Equal(prefix, c.prefix) {
		c.endRun()
		c.prefix = append(c.prefix, prefix...)
		c.open.hash = uint32(xxhash.Sum64(key[:keyRowLen]))
		c.open.first = append(c.open.first[:0], sub...)
	}
	c.open.last = append(c.open.last[:0], sub...)
}

func (c *collector) endRun() {
	if len(c.prefix) > 0 {
		c.runs, c.prefix = c.open.append(c.runs), c.prefix[:0]
	}
}

func (c *collector) FinishDataBlock(dst []byte) ([]byte, error) {
	c.endRun()
	dst = binary.AppendUvarint(dst, uint64(len(c.keyRows)/2))
	dst = append(append(dst, c.keyRows...), c.runs...)
	c.keyRows, c.runs = c.keyRows[:0], c.runs[:0]
	return dst, nil
}

// Only data blocks have the property: Pebble keeps the properties of whole tables in memory. Rondo has no range keys and no suffixes.

func (*collector) AddPrevDataBlockToIndexBlock()               {}
func (*collector) FinishIndexBlock(dst []byte) ([]byte, error) { return dst, nil }
func (*collector) FinishTable(dst []byte) ([]byte, error)      { return dst, nil }
func (*collector) AddRangeKeys(sstable.Span) error             { return nil }
func (*collector) SupportsSuffixReplacement() bool             { return false }

func (*collector) AddCollectedWithSuffixReplacement(_, _, _ []byte) error {
	return errors.ErrUnsupported
}

// BlockFilter selects the blocks that may have rows in a range of one key. An iterator with a Filter must have that range as its bounds.
type BlockFilter struct {
	hash     uint64 // of the key row
	from, to []byte // subs; from is shortened, and empty if the range has the key row
}

// NewBlockFilter returns the Filter of [lo, hi), or nil if the range is not within one key. It keeps neither argument.
func NewBlockFilter(lo, hi []byte) *BlockFilter {
	n := object.KeyRowLen(hi)
	if n == 0 || !bytes.HasPrefix(lo, hi[:n]) {
		return nil
	}
	from := shorten(lo[n:])
	subs := slices.Concat(from, hi[n:])
	return &BlockFilter{hash: xxhash.Sum64(hi[:n]), from: subs[:len(from)], to: subs[len(from):]}
}

// Name implements pebble.BlockPropertyFilter.
func (*BlockFilter) Name() string { return BlockProperty }

// Intersects implements pebble.BlockPropertyFilter.
func (f *BlockFilter) Intersects(property []byte) (bool, error) { return f.matches(property), nil }

// SyntheticSuffixIntersects implements pebble.BlockPropertyFilter.
func (*BlockFilter) SyntheticSuffixIntersects(_, _ []byte) (bool, error) { return true, nil }

// matches accepts a property that it cannot decode.
func (f *BlockFilter) matches(property []byte) bool {
	keyRows, runs, ok := cutCounted(property, 2)
	for ; len(f.from) == 0 && len(keyRows) > 0; keyRows = keyRows[2:] {
		if binary.BigEndian.Uint16(keyRows) == uint16(f.hash) {
			return true
		}
	}
	for len(runs) > 0 {
		var r keyRun
		r, runs, ok = cutRun(runs)
		if r.hash == uint32(f.hash) && bytes.Compare(f.from, r.last) <= 0 && bytes.Compare(r.first, f.to) < 0 {
			return true
		}
	}
	return !ok
}

// BlockLacks reports whether a block surely has neither a row nor a point deletion under key. It serves readers without an iterator.
// table has the table's user properties. block has the properties of the block's index entry, each as id u8 | length uvarint | bytes.
func BlockLacks(table map[string]string, block, key []byte) bool {
	id, f := table[BlockProperty], NewBlockFilter(key, append(slices.Clip(key), 0))
	for id != "" && f != nil && len(block) > 0 {
		property, rest, _ := cutCounted(block[1:], 1)
		if block[0] == id[0] {
			return !f.matches(property)
		}
		block = rest
	}
	return false
}
