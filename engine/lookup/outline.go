package lookup

import "github.com/cockroachdb/pebble/v2/sstable/block"

// outline locates the blocks of a table's index. It replaces the index when memory is short: it is some hundred times smaller, and costs a second read.
type outline struct {
	lasts  keyList // the last separator in each block of the index
	blocks []block.Handle
}

// largestIndexBlock has room for the index blocks of older builds, which have about 64 KiB.
const largestIndexBlock = 2 * largestBlock

func (o *outline) size() int { return o.lasts.size() + 16*cap(o.blocks) }

// locate returns the block of the index that covers a key.
func (o *outline) locate(k searchKey) (h block.Handle, may bool) {
	if at := o.lasts.seek(k); at < len(o.blocks) {
		return o.blocks[at], true
	}
	return h, false
}

// dropIndex leaves a file with its outline. REQUIRES: no reader has the file yet.
func (t *file) dropIndex() { t.separators, t.offsets = keyList{}, nil }

// outlined reports whether locate returns blocks of the index.
func (t *file) outlined() bool { return t.offsets == nil }

// descend reads a block of the index, and returns the block of rows for a key. It reports false if Pebble must be asked.
func (t *Tables) descend(r *blockReader, f *file, index block.Handle, key []byte) (rows block.Handle, ok bool) {
	entry, ok := t.indexEntry(r, f, index, key)
	return entry.Handle, ok
}

// falseMatch reports whether the local index of a remote table proves that its filter has passed an absent key. It overwrites the block in r.
func (t *Tables) falseMatch(r *blockReader, f *file, k wanted) bool {
	if !f.isRemote() {
		return false
	}
	index, ok := f.outline.locate(k.searchKey)
	if !ok {
		return false
	}
	entry, ok := t.indexEntry(r, f, index, k.whole)
	return ok && BlockLacks(f.reader.UserProperties, entry.Props, k.whole)
}

// indexEntry is descend with the properties of the block, which are valid until r reads again.
func (t *Tables) indexEntry(r *blockReader, f *file, index block.Handle, key []byte) (rows block.HandleWithProperties, ok bool) {
	if index.Length > largestIndexBlock || !t.read(r, f, index) {
		return rows, false
	}
	data := r.unpack(f, index, largestIndexBlock)
	if data == nil || r.index.Init(f.reader.Comparer, data, block.NoTransforms) != nil || !r.index.SeekGE(key) {
		return rows, false
	}
	rows, err := r.index.BlockHandleWithProperties()
	return rows, err == nil
}
