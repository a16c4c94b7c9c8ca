package damage

import (
	"bytes"
	"errors"
	"sort"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
)

// Sample calls fn with the rows at some positions of the table, from 0 for its first byte to 1 for its end. So a row is met in proportion to
// its size. The row of a deletion is empty.
func (t *Table) Sample(positions []float64, fn func(object.Write) error) error {
	l, err := t.layout()
	if err != nil || len(l.Data) == 0 {
		return err
	}
	blocks, last := l.Data, len(l.Data)-1
	locate := func(position float64) (offset uint64, i int) {
		offset = uint64(position * float64(blocks[last].Offset+blocks[last].Length))
		return offset, sort.Search(last, func(i int) bool { return blocks[i+1].Offset > offset })
	}
	separators := make(map[int][]byte)
	for _, position := range positions {
		_, i := locate(position)
		separators[i-1], separators[i] = nil, nil
	}
	if err := t.fillSeparators(separators); err != nil {
		return err
	}
	for _, position := range positions {
		offset, i := locate(position)
		var from []byte
		if i > 0 {
			from = append(bytes.Clone(separators[i-1]), 0)
		}
		if i < last {
			t.fenced.fence = int64(blocks[i+1].Offset)
		}
		w, err := t.rowAt(from, separators[i], float64(offset-blocks[i].Offset)/float64(blocks[i].Length))
		t.fenced.fence = 0
		if err == nil && w.Key != nil {
			err = fn(w)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fillSeparators sets the separators of the blocks whose numbers are in a map. Copies of all separators would fill a small heap many times.
func (t *Table) fillSeparators(of map[int][]byte) error {
	i := 0
	return t.eachSeparator(func(key []byte) {
		if _, wanted := of[i]; wanted {
			of[i] = bytes.Clone(key)
		}
		i++
	})
}

// rowAt returns the row at a position among the bytes of the rows from first to last. Its key is nil if there are no such rows.
func (t *Table) rowAt(first, last []byte, position float64) (w object.Write, err error) {
	it, err := t.r.NewIter(block.NoTransforms, nil, append(bytes.Clone(last), 0), sstable.AssertNoBlobHandles)
	if err != nil {
		return w, err
	}
	size := 0
	for kv := it.SeekGE(first, 0); kv != nil; kv = it.Next() {
		size += len(kv.K.UserKey) + kv.V.Len()
	}
	skip := int(position * float64(size))
	for kv := it.SeekGE(first, 0); kv != nil; kv = it.Next() {
		skip -= len(kv.K.UserKey) + kv.V.Len()
		if skip < 0 {
			w.Row, _, err = kv.Value(nil)
			w = object.Write{Key: bytes.Clone(kv.K.UserKey), Row: bytes.Clone(w.Row)}
			break
		}
	}
	return w, errors.Join(err, unlessFence(it.Error()), unlessFence(it.Close()))
}

// fencedFile ends an iterator with its block. Pebble would read the next block to find the upper bound, which a storage tier takes for a scan.
type fencedFile struct {
	vfs.File
	fence int64 // the offset of the block that is not read; 0: none
}

var errFence = errors.New("verify: the sampled block has ended")

func (f *fencedFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.fence != 0 && offset == f.fence {
		return 0, errFence
	}
	return f.File.ReadAt(p, offset)
}

func unlessFence(err error) error {
	if errors.Is(err, errFence) {
		return nil
	}
	return err
}
