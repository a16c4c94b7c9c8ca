package lookup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// tree is a Pebble store with small tables and blocks, and the Tables that read it.
type tree struct {
	*Tables
	t        *testing.T
	db       *pebble.DB
	fs       *watchedFS
	writer   sstable.WriterOptions
	reserved atomic.Int64
}

// watchedFS counts what Tables does with files. While cold is set, the page cache has nothing.
type watchedFS struct {
	vfs.FS
	open, reads, prefetches atomic.Int64
	bytesRead               atomic.Int64
	cold                    atomic.Bool
}

type watchedFile struct {
	vfs.File
	fs *watchedFS
}

func (fs *watchedFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	if err != nil {
		return nil, err
	}
	fs.open.Add(1)
	return watchedFile{f, fs}, nil
}

func (f watchedFile) ReadCached(p []byte, offset int64) bool {
	f.fs.reads.Add(1)
	f.fs.bytesRead.Add(int64(len(p)))
	if f.fs.cold.Load() {
		return false
	}
	_, err := f.ReadAt(p, offset)
	return err == nil
}

func (f watchedFile) Prefetch(int64, int64) error {
	f.fs.prefetches.Add(1)
	return nil
}

func (f watchedFile) Close() error {
	f.fs.open.Add(-1)
	return f.File.Close()
}

type quietLog struct{ pebble.Logger }

func (quietLog) Infof(string, ...any) {}

func newTree(t *testing.T, maxBytes int64, maxFiles int) *tree {
	t.Helper()
	tr := &tree{t: t, fs: &watchedFS{FS: vfs.NewMem()}}
	o := &pebble.Options{
		FS: tr.fs.FS, FormatMajorVersion: pebble.FormatValueSeparation, Logger: quietLog{pebble.DefaultLogger},
		DisableAutomaticCompactions: true, L0StopWritesThreshold: 1000, LBaseMaxBytes: 1 << 10,
	}
	for i := range o.Levels {
		l := &o.Levels[i]
		l.BlockSize, l.IndexBlockSize, l.FilterPolicy, o.TargetFileSizes[i] = 256, 256, []pebble.FilterPolicy{Filter{}, bloom.FilterPolicy(10)}[i%2], 8<<10
		l.Compression = func() *sstable.CompressionProfile {
			return []*sstable.CompressionProfile{sstable.NoCompression, sstable.ZstdCompression, sstable.FastestCompression}[i%3]
		}
	}
	flushes := new(Flushes)
	o.EventListener = &pebble.EventListener{FlushBegin: flushes.Begin, FlushEnd: flushes.End}
	o.EnsureDefaults()
	db, err := pebble.Open("rows", o)
	tr.must(err)
	tr.db, tr.writer = db, o.MakeWriterOptions(0, db.TableFormat())
	tr.Tables = New(Options{
		FS: tr.fs, Dir: "rows", Reader: o.MakeReaderOptions(), MaxBytes: maxBytes, MaxFiles: maxFiles, Flushes: flushes,
		List: func() ([][]pebble.SSTableInfo, error) { return db.SSTables() },
		Reserve: func(n int) func() {
			tr.reserved.Add(int64(n))
			return func() { tr.reserved.Add(-int64(n)) }
		},
	})
	t.Cleanup(func() {
		tr.Close()
		if tr.fs.open.Load() != 0 || tr.reserved.Load() != 0 || tr.Bytes() != 0 {
			t.Errorf("after Close %d files are open, and %d bytes reserved", tr.fs.open.Load(), tr.reserved.Load())
		}
		tr.must(db.Close())
	})
	return tr
}

func (tr *tree) must(err error) {
	tr.t.Helper()
	if err != nil {
		tr.t.Fatal(err)
	}
}

// sync flushes, and loads the new tables.
func (tr *tree) sync() {
	tr.must(tr.db.Flush())
	tr.Refresh()
	tr.Load(func() bool { return true })
}

func (tr *tree) compactAll() { tr.must(tr.db.Compact(tr.t.Context(), []byte{0}, []byte{0xff}, false)) }

func numbered(i int) []byte { return fmt.Appendf(nil, "%05d", i) }

// fill writes numbered keys, each with its own name as the row.
func (tr *tree) fill(n int) {
	for i := range n {
		tr.must(tr.db.Set(numbered(i), numbered(i), pebble.NoSync))
	}
	tr.sync()
}

// found counts the numbered keys that are found. All others must be Unknown.
func (tr *tree) found(n int) (count int) {
	for i := range n {
		if row, answer := tr.Find(nil, numbered(i)); answer == Found && bytes.Equal(row, numbered(i)) {
			count++
		} else if answer != Unknown {
			tr.t.Errorf("key %d: answer %d, row %q", i, answer, row)
		}
	}
	return count
}

// oddKeys returns keys that share their heads, end around the end of the head, and end in zeros.
func oddKeys(r *rand.Rand, n int) (keys [][]byte) {
	for range n {
		key := []byte([]string{"a", "bbbb", "cccccc", "dddddddd"}[r.IntN(4)])
		for range r.IntN(6) {
			key = append(key, byte(r.IntN(3)))
		}
		keys = append(keys, key)
	}
	return keys
}

// change makes one random change. Snapshots keep several versions of a key in a table, and cuts make tables that share a file.
func (tr *tree) change(r *rand.Rand, keys [][]byte) {
	lo, hi := keys[r.IntN(len(keys))], keys[r.IntN(len(keys))]
	switch n := r.IntN(400); {
	case n < 12 && bytes.Compare(lo, hi) < 0:
		tr.ingest(r, keys, pebble.KeyRange{Start: lo, End: hi})
	case n < 330:
		tr.must(tr.db.Set(lo, fmt.Append(nil, r.Uint32(), strings.Repeat("x", r.IntN(100))), pebble.NoSync))
	case n < 380 || bytes.Compare(lo, hi) >= 0:
		tr.must(tr.db.Delete(lo, pebble.NoSync))
	case n < 388:
		s := tr.db.NewSnapshot()
		tr.t.Cleanup(func() { tr.must(s.Close()) })
	case n < 394:
		tr.must(tr.db.DeleteRange(lo, hi, pebble.NoSync))
	case n < 397:
		tr.must(tr.db.Excise(tr.t.Context(), pebble.KeyRange{Start: lo, End: hi}))
	default:
		tr.must(tr.db.Compact(tr.t.Context(), lo, hi, false))
	}
}

// ingest adds a table with some keys of a range. Its file has no sequence numbers. It may delete or excise the range too.
func (tr *tree) ingest(r *rand.Rand, keys [][]byte, span pebble.KeyRange) {
	f, err := tr.fs.Create("table", vfs.WriteCategoryUnspecified)
	tr.must(err)
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), tr.writer)
	if r.IntN(4) == 0 {
		tr.must(w.DeleteRange(span.Start, span.End))
	}
	left := 1 << r.IntN(8)
	for _, key := range slices.CompactFunc(slices.SortedFunc(slices.Values(keys), bytes.Compare), bytes.Equal) {
		if left > 0 && bytes.Compare(span.Start, key) <= 0 && bytes.Compare(key, span.End) < 0 {
			tr.must(w.Set(key, fmt.Append(nil, r.Uint32())))
			left--
		}
	}
	tr.must(w.Close())
	if r.IntN(4) == 0 {
		_, err = tr.db.IngestAndExcise(tr.t.Context(), []string{"table"}, nil, nil, span)
	} else {
		err = tr.db.Ingest(tr.t.Context(), []string{"table"})
	}
	tr.must(err)
}

func TestFindAnswersAsPebble(t *testing.T) {
	for seed := range testseed.Sample(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			tr, keys := newTree(t, 1<<30, 1<<20), oddKeys(r, 600)
			for range testseed.Size(30, 15) {
				for range r.IntN(1 << r.IntN(10)) {
					tr.change(r, keys)
				}
				tr.sync()
				if seed%2 == 1 {
					tr.dropIndexes()
				}
				for _, key := range keys {
					tr.compare(key)
				}
				for _, key := range keys[:30] {
					tr.Warm(key, true)
					tr.compare(key)
				}
			}
		})
	}
}

func (tr *tree) compare(key []byte) {
	row, answer := tr.Find([]byte("front"), key)
	want, closer, err := tr.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		if answer != Absent {
			tr.t.Fatalf("%q: answer %d and %q, but Pebble has no row", key, answer, row)
		}
		return
	}
	tr.must(err)
	if tr.Lacks(key) {
		tr.t.Errorf("%q is said to be absent, but Pebble has it", key)
	}
	if answer != Found || string(row) != "front"+string(want) {
		tr.t.Errorf("%q: answer %d and %q, but Pebble has %q", key, answer, row, want)
	}
	tr.must(closer.Close())
}

func TestOneReadForARow(t *testing.T) {
	const keys, layers = 4000, 8
	tr := newTree(t, 1<<30, 1<<20)
	for layer := range layers {
		for i := layer; i < keys; i += layers {
			tr.must(tr.db.Set(numbered(i), numbered(i), pebble.NoSync))
		}
		tr.sync()
	}
	if n, reads := tr.found(keys), tr.fs.reads.Load(); n != keys || reads > keys*11/10 {
		t.Errorf("%d of %d keys were found with %d reads", n, keys, reads)
	}
}

// The pool of readers may drop the reader with the block at any time, so only most strings must do without a read.
func TestStringRowSharesTheReadOfItsKeyRow(t *testing.T) {
	const keys = 400
	tr := newTree(t, 1<<30, 1<<20)
	rowsOf := func(i int) [2][]byte {
		key := object.AppendRowKey(nil, object.Secret{}, 0, object.KeyRef{Name: numbered(i)}, nil)
		return [2][]byte{key, object.AppendStringSub(bytes.Clone(key))}
	}
	for i := range keys {
		tr.must(tr.db.Set(rowsOf(i)[0], numbered(i), pebble.NoSync))
		tr.must(tr.db.Set(rowsOf(i)[1], bytes.Repeat(numbered(i), 100), pebble.NoSync))
	}
	tr.sync()
	for i := range keys {
		for j, want := range [][]byte{numbered(i), bytes.Repeat(numbered(i), 100)} {
			if row, _ := tr.Find(nil, rowsOf(i)[j]); !bytes.Equal(row, want) {
				t.Fatalf("row %d of key %d is %q", j, i, row)
			}
		}
	}
	if reads := tr.fs.reads.Load(); reads > keys*3/2 {
		t.Errorf("%d keys took %d reads", keys, reads)
	}
}

func TestLimitsLeaveTablesToPebble(t *testing.T) {
	const keys = 10_000
	for _, limit := range []struct{ bytes, files int64 }{{1 << 10, 1000}, {1 << 30, 3}} {
		tr := newTree(t, limit.bytes, int(limit.files))
		tr.fill(keys)
		if n := tr.found(keys); n == 0 || n == keys || tr.reserved.Load() > limit.bytes || tr.fs.open.Load() > limit.files {
			t.Errorf("%+v: %d keys were found with %d bytes and %d files", limit, n, tr.reserved.Load(), tr.fs.open.Load())
		}
	}
}

func TestOutlinesReplaceIndexesThatDoNotFit(t *testing.T) {
	const keys, limit = 10_000, 8 << 10
	tr := newTree(t, limit, 1000)
	tr.fill(keys)
	if n, reads := tr.found(keys), tr.fs.reads.Load(); n != keys || reads == keys || tr.Bytes() > limit {
		t.Errorf("%d of %d keys were found with %d reads and %d bytes", n, keys, reads, tr.Bytes())
	}
}

func TestBottomLeavesRoomForNewTables(t *testing.T) {
	tr := newTree(t, 1<<30, 8)
	tr.fill(20_000)
	tr.compactAll()
	tr.sync()
	last := numbered(19_999)
	if _, answer := tr.Find(nil, last); answer != Unknown {
		t.Fatalf("all tables of the bottom level fit: answer %d", answer)
	}
	tr.must(tr.db.Set(last, last, pebble.NoSync))
	tr.sync()
	if _, answer := tr.Find(nil, last); answer != Found {
		t.Errorf("the row in a new table: answer %d", answer)
	}
}

func TestBottomDoesWithoutFilters(t *testing.T) {
	const keys = 10_000
	ample := newTree(t, 1<<30, 1000)
	ample.fill(keys)
	scarce := newTree(t, ample.Bytes(), 1000)
	scarce.fill(keys)
	if n := scarce.found(keys); n != keys {
		t.Errorf("%d of %d keys were found", n, keys)
	}
}

func TestFiltersFitOrAreCounted(t *testing.T) {
	filled := func(maxBytes int64) *tree {
		tr := newTree(t, maxBytes, 1000)
		tr.fill(10_000)
		tr.compactAll()
		tr.sync()
		return tr
	}
	need := filled(1 << 30).Bytes()
	if enough, scarce := filled(need*3/2).LackingBytes(), filled(need/2).LackingBytes(); enough != 0 || scarce == 0 {
		t.Errorf("filters of %d bytes are lacking with enough memory, and %d with too little", enough, scarce)
	}
	for _, maxBytes := range []int64{2 * need, need / 2, need / 20} {
		if got, limit := filled(maxBytes).Need(); got < need*9/10 || got > need*11/10 || (got <= limit) != (maxBytes > need) {
			t.Errorf("with %d bytes, the tables need %d of %d; want %d", maxBytes, got, limit, need)
		}
	}
}

func TestLargeAndDamagedBlocksAreLeftToPebble(t *testing.T) {
	const keys = 100
	tr := newTree(t, 1<<30, 1000)
	tr.fill(keys)
	levels, err := tr.db.SSTables()
	tr.must(err)
	f, err := tr.fs.OpenReadWrite(fmt.Sprintf("rows/%s.sst", levels[0][0].BackingSSTNum), vfs.WriteCategoryUnspecified)
	tr.must(err)
	_, err = io.WriteString(io.NewOffsetWriter(f, 150), "damage")
	tr.must(errors.Join(err, f.Close()))
	if n := tr.found(keys); n == keys || n < keys/2 {
		t.Errorf("%d of %d keys were found, with one damaged block", n, keys)
	}
	tr.must(tr.db.Set([]byte("large"), make([]byte, largestBlock), pebble.NoSync))
	tr.sync()
	if _, answer := tr.Find(nil, []byte("large")); answer != Unknown {
		t.Errorf("a large row: answer %d", answer)
	}
}

func TestFindWhileTablesAreReplaced(t *testing.T) {
	const keys = 2000
	tr := newTree(t, 1<<30, 1000)
	tr.fill(keys)
	tr.fill(keys)
	tr.compactAll()
	if n := tr.found(keys); n != keys {
		t.Errorf("after a compaction the former view has %d of %d keys", n, keys)
	}
	var stop atomic.Bool
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for !stop.Load() {
				tr.found(keys)
			}
		})
	}
	for range 5 {
		tr.fill(keys)
		tr.compactAll()
		tr.sync()
	}
	stop.Store(true)
	readers.Wait()
	if open, live := tr.fs.open.Load(), tr.db.Metrics().Total().TablesCount; open != live {
		t.Errorf("%d files are open for %d tables", open, live)
	}
}

func TestReadAheadFollowsTheDisk(t *testing.T) {
	tr := newTree(t, 1<<30, 1000)
	tr.fill(coldReads + 1)
	tr.Warm(numbered(coldReads), false) // a second read of this key would need no block
	if tr.Cold() || tr.fs.prefetches.Load() != 0 {
		t.Error("a cached block was read ahead")
	}
	tr.fs.cold.Store(true)
	if tr.found(1) != 1 || !tr.Cold() {
		t.Error("a read from the disk failed, or went unnoticed")
	}
	tr.Warm(numbered(1), false)
	tr.Warm([]byte("absent"), false)
	if n := tr.fs.prefetches.Load(); n != 1 {
		t.Errorf("%d blocks were read ahead, want 1", n)
	}
	tr.fs.cold.Store(false)
	if tr.found(coldReads); tr.Cold() {
		t.Error("still cold after many cached reads")
	}
}

func TestLacksReadsNoBlock(t *testing.T) {
	const keys = 1000
	tr := newTree(t, 1<<30, 1000)
	tr.fill(keys)
	before, absent := tr.fs.reads.Load(), 0
	for i := range keys {
		if tr.Lacks(append(numbered(i), 'x')) {
			absent++
		}
	}
	if reads := tr.fs.reads.Load() - before; absent < keys*9/10 || reads > 0 {
		t.Errorf("%d of %d keys were found absent, with %d reads", absent, keys, reads)
	}
}
