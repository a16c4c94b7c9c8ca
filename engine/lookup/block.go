package lookup

import (
	"bytes"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"

	"github.com/rondokv/rondo/engine/blocksum"
)

// largestBlock limits the buffers. Larger blocks are left to Pebble, whose cache keeps the rows that are too large for the row cache.
const largestBlock = 64 << 10

// cachedReader is a file that can be read without waiting for the disk.
type cachedReader interface {
	// ReadCached fills p if the kernel has all the bytes in memory, and reports whether it did.
	ReadCached(p []byte, offset int64) bool
}

// movableFile is a table whose rows can move to a storage tier while it is open. Its filter and index stay local.
type movableFile interface{ Remote() bool }

// blockReader searches one block at a time.
type blockReader struct {
	stored, plain []byte
	sum           block.Checksummer
	decoder       colblk.DataBlockDecoder
	rows          colblk.DataBlockIter
	index         colblk.IndexIter

	// decoder has the block at this offset of this file, unless file is nil.
	file   *file
	offset uint64
}

// version is the newest write of a key in a table.
type version struct {
	answer Answer // Found for a row, Absent for a deletion
	row    []byte // valid until the blockReader reads again
	seq    pebble.SeqNum
}

// room returns the buffer for a block as it is stored.
func (r *blockReader) room(h block.Handle) []byte {
	n := int(h.Length) + block.TrailerLen
	r.file = nil
	r.stored = slices.Grow(r.stored[:0], n)[:n]
	return r.stored
}

// search looks for a key in the block that was read into room. If the block is unreadable, the answer is Unknown.
func (r *blockReader) search(f *file, h block.Handle, key []byte) (v version, has bool) {
	data := r.unpack(f, h, largestBlock)
	if data == nil {
		return version{answer: Unknown}, true
	}
	r.decoder.Init(f.schema, data)
	// Only older versions of a key can have their values in other blocks, so nothing has to fetch them.
	r.rows.InitOnce(f.schema, f.reader.Comparer, nil)
	if r.rows.Init(&r.decoder, block.NoTransforms) != nil {
		return version{answer: Unknown}, true
	}
	r.file, r.offset = f, h.Offset
	return r.searchAgain(key)
}

// holds reports whether a block is the one that was searched last. A string row is read right after its key row, and settling reads
// neighbouring keys. Other reads ask the page cache again, because its answers tell whether the store is cold.
func (r *blockReader) holds(f *file, h block.Handle) bool { return r.file == f && r.offset == h.Offset }

// searchAgain is search for the block that the reader holds.
func (r *blockReader) searchAgain(key []byte) (v version, has bool) {
	kv := r.rows.SeekGE(key, 0)
	if kv == nil || !bytes.Equal(kv.K.UserKey, key) {
		return version{}, false
	}
	switch v.seq = kv.SeqNum(); kv.Kind() {
	case pebble.InternalKeyKindSet, pebble.InternalKeyKindSetWithDelete:
		v.answer, v.row = Found, kv.InPlaceValue()
	case pebble.InternalKeyKindDelete, pebble.InternalKeyKindDeleteSized:
		v.answer = Absent
	}
	return v, true
}

// unpack checks and decompresses the block. It returns nil for a block that is damaged or too large.
func (r *blockReader) unpack(f *file, h block.Handle, largest int) []byte {
	r.sum.Init(f.checksum)
	if !blocksum.Matches(&r.sum, r.stored) {
		return nil
	}
	data, compression := r.stored[:h.Length], block.CompressionIndicator(r.stored[h.Length])
	if compression == block.NoCompressionIndicator {
		return data
	}
	n, err := block.DecompressedLen(compression, data)
	if err != nil || n > largest {
		return nil
	}
	r.plain = slices.Grow(r.plain[:0], n)[:n]
	if block.DecompressInto(compression, data, r.plain) != nil {
		return nil
	}
	return r.plain
}
