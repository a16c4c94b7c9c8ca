package damage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/sstable/rowblk"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/blocksum"
)

var errChecksum = fmt.Errorf("%w: checksum mismatch", pebble.ErrCorruption)

// Table is a table whose blocks are checked one by one, as they are on the disk: without Pebble's cache.
type Table struct {
	f      blockFile
	r      *sstable.Reader
	room   []byte
	fenced fencedFile // what r reads

	parts *sstable.Layout // nil until layout has read it
}

// OpenTable opens a table. Its errors and those of the Table mean damage, unless they wrap ErrUnreadable.
func OpenTable(fs vfs.FS, name string, o *pebble.Options) (*Table, error) {
	f, err := OpenUncached(fs, name)
	if err != nil {
		return nil, err
	}
	t := &Table{f: blockFile{File: f}}
	t.fenced.File = &t.f
	readable, err := sstable.NewSimpleReadable(&t.fenced)
	if err == nil {
		t.r, err = sstable.NewReader(context.Background(), readable, o.MakeReaderOptions())
	}
	if err != nil {
		_ = f.Close() // it was only read
		return nil, err
	}
	t.f.sum.Init(t.r.BlockReader().ChecksumType())
	return t, nil
}

// Close closes the file.
func (t *Table) Close() { _ = t.r.Close() } // it was only read

// layout returns where the table's blocks are. It reads the whole index, at the first call.
func (t *Table) layout() (_ *sstable.Layout, err error) {
	if t.parts == nil {
		t.parts, err = t.r.Layout()
	}
	return t.parts, err
}

// Check reads a block and compares it with its checksum.
func (t *Table) Check(h block.Handle) error {
	n := int(h.Length) + block.TrailerLen
	t.room = slices.Grow(t.room[:0], n)[:n]
	_, err := t.f.ReadAt(t.room, int64(h.Offset))
	return err
}

// blockFile checks each block that is read. Once a table is open, every read is one block with its trailer.
type blockFile struct {
	vfs.File
	sum block.Checksummer // has no type until the table is open
}

func (f *blockFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	if err == nil && f.sum.Type != block.ChecksumTypeNone && !blocksum.Matches(&f.sum, p) {
		return 0, fmt.Errorf("block %d/%d: %w", offset, n-block.TrailerLen, errChecksum)
	}
	return n, err
}

// Blocks returns the blocks of the table's rows in their order, and all others. The table is read no further than its index.
func (t *Table) Blocks() (rows, others []block.Handle, err error) {
	l, err := t.layout()
	if err != nil {
		return nil, nil, err
	}
	for i := range l.Data {
		rows = append(rows, l.Data[i].Handle)
	}
	others = append(others, l.Index...)
	for i := range l.Filter {
		others = append(others, l.Filter[i].Handle)
	}
	others = append(append(others, l.ValueBlock...), l.TopIndex, l.RangeDel, l.RangeKey, l.ValueIndex, l.Properties, l.MetaIndex, l.BlobReferenceIndex)
	others = slices.DeleteFunc(others, func(h block.Handle) bool { return h.Length == 0 })
	slices.SortFunc(others, func(a, b block.Handle) int { return cmp.Compare(a.Offset, b.Offset) })
	return rows, others, nil
}

// separators returns, for each block of rows, a key that is not below any of its rows, and below those of the next block.
func (t *Table) separators() (keys [][]byte, err error) {
	err = t.eachSeparator(func(key []byte) { keys = append(keys, slices.Clone(key)) })
	return keys, err
}

// eachSeparator calls fn with the separators in ascending order. A key is valid only during fn.
func (t *Table) eachSeparator(fn func(key []byte)) error {
	l, err := t.layout()
	if err != nil {
		return err
	}
	for _, h := range l.Index {
		b, err := t.r.BlockReader().Read(context.Background(), block.NoReadEnv, nil, h, blockkind.Metadata, func(*block.Metadata, []byte) error { return nil })
		if err != nil {
			return err
		}
		var it block.IndexBlockIterator = new(rowblk.IndexIter)
		if l.Format.BlockColumnar() {
			it = new(colblk.IndexIter)
		}
		err = it.Init(t.r.Comparer, b.BlockData(), block.NoTransforms)
		for ok := err == nil && it.First(); ok; ok = it.Next() {
			fn(it.Separator())
		}
		b.Release()
		if err != nil {
			return err
		}
	}
	return nil
}

// Nearest returns the first row key from a key on, or the last one before it, of the blocks that can be read.
func (t *Table) Nearest(key []byte, back bool) ([]byte, error) {
	it, err := t.r.NewIter(block.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return nil, err
	}
	var found []byte
	if back {
		if kv := it.SeekLT(key, 0); kv != nil {
			found = slices.Clone(kv.K.UserKey)
		}
	} else if kv := it.SeekGE(key, 0); kv != nil {
		found = slices.Clone(kv.K.UserKey)
	}
	return found, errors.Join(it.Error(), it.Close())
}

// Around returns the span of the keys that blocks first to last of the rows, counted from 0, may have rows of. Keys of which other blocks have a part
// are in it as a whole.
func (t *Table) Around(first, last int, table object.Span) (object.Span, error) {
	seps, err := t.separators()
	if err != nil {
		return object.Span{}, fmt.Errorf("read the index: %w", err)
	}
	s := table
	if first > 0 {
		// The separator itself may be a row of the block before: that is readable, what is behind it is not.
		before, err := t.Nearest(seps[first-1], false)
		if err != nil || string(before) != string(seps[first-1]) {
			if before, err = t.Nearest(seps[first-1], true); err != nil {
				return object.Span{}, err
			}
		}
		if before != nil {
			s.Lo = object.KeyStart(before)
		}
	}
	if last+1 < len(seps) {
		next, err := t.Nearest(append(seps[last], 0), false)
		if err != nil {
			return object.Span{}, err
		}
		if next != nil {
			if s.Hi = next; object.KeyRowLen(next) > 0 {
				s.Hi = object.KeyEnd(next)
			}
		}
	}
	return s, nil
}
