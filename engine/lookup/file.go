package lookup

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"sort"
	"sync/atomic"
	"unsafe"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/internal/offheap"
	"github.com/rondokv/rondo/internal/prefetch"
)

// file is an open table file, with all that is needed to find the block of a key.
type file struct {
	disk     vfs.File
	cached   cachedReader // nil if disk is none
	movable  movableFile  // likewise
	reader   *sstable.Reader
	checksum block.ChecksumType
	schema   *colblk.KeySchema

	filter       []byte // in filterMemory; nil: none is loaded
	filterMemory []uint64
	lacking      int64               // the bytes of a filter that did not fit
	otherPolicy  pebble.FilterPolicy // reads the filter; nil if that is a Filter
	separators   keyList             // for each block, a key that is not below its rows, and is below the next block's keys unless the two share one
	offsets      []uint32            // of each block, and of the end of the last one
	outline      outline
	deletions    []deletion // ascending, without overlap

	paged pagedFilter  // of a movable file without filter
	holds atomic.Int32 // of readers, each of which calls close
}

// deletion hides the rows of [lo, hi) in older tables, and in this table if they have a lower sequence number.
type deletion struct {
	lo, hi []byte
	seq    pebble.SeqNum
}

const deletionSize = 56 // without the bytes of its keys

var errLayout = errors.New("lookup: the table has a layout that only Pebble reads")

// loadFile reads all of a table except its rows. It takes over f, and closes it after an error.
func loadFile(f vfs.File, o sstable.ReaderOptions, filterFits func(bytes int64) bool) (*file, error) {
	t := &file{disk: f}
	t.cached, _ = f.(cachedReader)
	t.movable, _ = f.(movableFile)
	readable, err := sstable.NewSimpleReadable(f)
	if err == nil {
		t.reader, err = sstable.NewReader(context.Background(), readable, o)
	}
	if err != nil {
		_ = f.Close() // it was only read
		return nil, err
	}
	t.checksum = t.reader.BlockReader().ChecksumType()
	if err := t.load(o, filterFits); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *file) load(o sstable.ReaderOptions, filterFits func(bytes int64) bool) error {
	layout, err := t.reader.Layout()
	if err != nil {
		return err
	}
	properties, err := t.reader.ReadPropertiesBlock(context.Background(), nil)
	if err != nil {
		return err
	}
	t.schema = o.KeySchemas[properties.KeySchemaName]
	if !layout.Format.BlockColumnar() || t.schema == nil || layout.BlobReferenceIndex.Length > 0 || layout.Footer.Offset > math.MaxUint32 {
		return errLayout
	}
	if len(layout.Filter) > 0 && filterFits(int64(layout.Filter[0].Length)) {
		err = t.loadFilter(layout, o.Filters)
	} else if t.movable != nil {
		err = t.pageFilter(layout)
	}
	if len(layout.Filter) > 0 && t.filter == nil {
		t.lacking = int64(layout.Filter[0].Length)
	}
	return errors.Join(err, t.loadIndex(layout), t.loadDeletions())
}

func (t *file) loadIndex(layout *sstable.Layout) error {
	t.offsets = make([]uint32, 1, len(layout.Data)+1)
	t.separators.grow(len(layout.Data))
	for _, h := range layout.Data {
		if h.Offset != uint64(t.offsets[len(t.offsets)-1]) {
			return errLayout
		}
		t.offsets = append(t.offsets, uint32(h.Offset+h.Length+block.TrailerLen))
	}
	for _, h := range layout.Index {
		err := t.withBlock(h, func(data []byte) error {
			var it colblk.IndexIter
			err := it.Init(t.reader.Comparer, data, block.NoTransforms)
			for ok := err == nil && it.First(); ok; ok = it.Next() {
				t.separators.add(it.Separator())
			}
			if err == nil && it.Last() {
				t.outline.lasts.add(it.Separator())
				t.outline.blocks = append(t.outline.blocks, h)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	t.separators.trim()
	t.outline.lasts.trim()
	return nil
}

func (t *file) loadFilter(layout *sstable.Layout, policies map[string]pebble.FilterPolicy) error {
	for name, policy := range policies {
		h, ok := layout.FilterByName("fullfilter." + name)
		if !ok {
			continue
		}
		return t.withBlock(h, func(data []byte) error {
			if policy != (Filter{}) || len(data) < lineBytes {
				t.otherPolicy = policy
			}
			t.filterMemory = offheap.Words(len(data)/8 + 1)
			t.filter = unsafe.Slice((*byte)(unsafe.Pointer(&t.filterMemory[0])), len(data))
			copy(t.filter, data)
			return nil
		})
	}
	return nil
}

func (t *file) loadDeletions() error {
	it, err := t.reader.NewRawRangeDelIter(context.Background(), block.NoFragmentTransforms, sstable.NoReadEnv)
	if it == nil {
		return err
	}
	defer it.Close()
	span, err := it.First()
	for ; span != nil; span, err = it.Next() {
		t.deletions = append(t.deletions, deletion{slices.Clone(span.Start), slices.Clone(span.End), span.LargestSeqNum()})
	}
	return err
}

func (t *file) withBlock(h block.Handle, use func(data []byte) error) error {
	b, err := t.reader.BlockReader().Read(context.Background(), block.NoReadEnv, nil, h, blockkind.Metadata,
		func(*block.Metadata, []byte) error { return nil })
	if err != nil {
		return err
	}
	defer b.Release()
	return use(b.BlockData())
}

func (t *file) isRemote() bool { return t.movable != nil && t.movable.Remote() }

// close takes effect when the Tables and all readers that hold the file have called it.
func (t *file) close() {
	others := t.holds.Add(-1)
	if others >= 0 {
		return
	}
	offheap.ReleaseWords(t.filterMemory)
	_ = t.reader.Close() // it was only read
}

// size returns the bytes of memory that the file takes.
func (t *file) size() int64 {
	n := len(t.filter) + 4*cap(t.paged.sums) + t.separators.size() + 4*cap(t.offsets) + t.outline.size()
	for _, d := range t.deletions {
		n += deletionSize + len(d.lo) + len(d.hi)
	}
	return int64(n)
}

// prefetchFilter prefetches the part of the filter that a key needs.
func (t *file) prefetchFilter(k wanted) {
	if t.filter != nil && t.otherPolicy == nil {
		prefetch.At(lineOf(t.filter, k.hash), lineBytes)
	}
}

func (t *file) mayHave(k wanted) bool {
	if t.otherPolicy != nil {
		return t.otherPolicy.MayContain(pebble.TableFilter, t.filter, k.whole)
	}
	return t.filter == nil || lineHas(t.filter, k.hash)
}

// prefetchIndex prefetches the part of the index in which a key is most likely.
func (t *file) prefetchIndex(k wanted) {
	if len(t.separators.heads) > 0 {
		at := max(t.separators.guess(k.head)-nearGuess, 0)
		prefetch.At(&t.separators.heads[at], 2*nearGuess*8)
		prefetch.At(&t.offsets[at], 2*nearGuess*4)
	}
}

// locate returns the block that has the newest version of a key, if the table may have the key. For an outlined file it returns a block of the index.
func (t *file) locate(k wanted) (h block.Handle, may bool) {
	if !t.mayHave(k) {
		return h, false
	}
	if t.outlined() {
		return t.outline.locate(k.searchKey)
	}
	at := t.separators.seek(k.searchKey)
	if at+1 >= len(t.offsets) {
		return h, false
	}
	return block.Handle{Offset: uint64(t.offsets[at]), Length: uint64(t.offsets[at+1]-t.offsets[at]) - block.TrailerLen}, true
}

// deletedAt returns the sequence number of the latest range deletion that covers a key.
func (t *file) deletedAt(key []byte) (seq pebble.SeqNum, deleted bool) {
	at := sort.Search(len(t.deletions), func(i int) bool { return bytes.Compare(key, t.deletions[i].hi) < 0 })
	if at == len(t.deletions) || bytes.Compare(key, t.deletions[at].lo) < 0 {
		return 0, false
	}
	return t.deletions[at].seq, true
}
