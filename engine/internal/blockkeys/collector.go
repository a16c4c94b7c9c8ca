package blockkeys

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/rondokv/rondo/engine/object"
)

// NewCollector returns the writer of the property for one table.
func NewCollector() sstable.BlockPropertyCollector { return new(collector) }

// collector holds the property of the current block.
type collector struct {
	keyRows, runs []byte // encoded
	open          run
	prefix        []byte // the key row and the kind of the open run; empty if no run is open
}

func (*collector) Name() string { return Name }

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
