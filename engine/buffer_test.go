package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/internal/writebuffer"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// twin is a store and a map with the same rows. Keys 0-39 are of key rows, 40-59 of elements.
type twin struct {
	t    *testing.T
	fs   *vfs.MemFS
	dir  string
	s    *Store
	r    *rand.Rand
	want map[int]string
	n    int
}

func twinKey(n int) []byte {
	if n < 40 {
		return append(object.AppendSlotKey(nil, uint16(n/2*600)), enginetest.Key(n)[3:]...) // in six stripes
	}
	return object.AppendRowKey(nil, object.Secret{}, 12336, object.KeyRef{DB: '0', Name: []byte("set")}, object.Field(fmt.Append(nil, n)))
}

func (w *twin) open() {
	w.s = mustOpen(w.t, w.dir, small(Options{FS: w.fs, Durability: Always, SyncInterval: time.Hour, BootID: func() string { return "one" }}))
}

func (w *twin) apply() {
	var ws []object.Write
	for range 1 + w.r.IntN(4) {
		w.n++
		k, v := w.r.IntN(60), fmt.Sprint("v", w.n)
		if w.r.IntN(4) == 0 {
			ws = append(ws, object.Write{Key: twinKey(k)})
			delete(w.want, k)
			continue
		}
		ws = append(ws, object.Write{Key: twinKey(k), Row: enginetest.Row(v)})
		w.want[k] = v
	}
	w.commit(w.s.Apply(ws))
}

func (w *twin) commit(c object.Commit, err error) {
	w.t.Helper()
	if err == nil {
		err = c.Wait()
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *twin) drop() {
	lo := w.r.IntN(40)
	hi := lo + w.r.IntN(40-lo)
	w.commit(w.s.DropRange(twinKey(lo), twinKey(hi), nil))
	for k := lo; k < hi; k++ {
		delete(w.want, k)
	}
}

// kill leaves all that was written, and the names of files that were removed since the last sync of their directory.
func (w *twin) kill() {
	left := w.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: w.r})
	if err := w.s.Close(); err != nil {
		w.t.Fatal(err)
	}
	w.fs = left
	w.open()
}

// restore goes on with a copy.
func (w *twin) restore() {
	w.n++
	to := fmt.Sprint("/d", w.n)
	if err := w.fs.MkdirAll(to, 0o755); err != nil {
		w.t.Fatal(err)
	}
	ceiling, err := w.s.Copy(w.fs.PathJoin(to, rowsDir))
	if err != nil {
		w.t.Fatal(err)
	}
	if err := w.s.Close(); err != nil {
		w.t.Fatal(err)
	}
	adoption := Adoption{Node: object.NodeID(w.n + 1), Ceiling: ceiling, Change: func(*Store) error { return nil }}
	if err := Adopt(to, adoption, small(Options{FS: w.fs})); err != nil {
		w.t.Fatal(err)
	}
	w.dir = to
	w.open()
}

func (w *twin) compareGets(doing string) {
	w.t.Helper()
	for k := range 60 {
		got := ""
		row, err := w.s.Get(nil, twinKey(k))
		if row != nil {
			got = string(row[4 : len(row)-4])
		}
		if err != nil || got != w.want[k] {
			w.t.Fatalf("after %s %d: row %d is %q, %v, want %q", doing, w.n, k, got, err, w.want[k])
		}
	}
}

func (w *twin) compare(doing string) {
	w.t.Helper()
	w.compareGets(doing)
	seen := 0
	err := w.s.Scan([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, func(_, _ []byte) bool { seen++; return true })
	if err != nil || seen != len(w.want) {
		w.t.Fatalf("after %s %d: a scan shows %d rows, %v, want %d", doing, w.n, seen, err, len(w.want))
	}
}

// TestBufferAgainstMap lets rows go from the buffer to Pebble in all ways and at all times, and kills the process in between.
func TestBufferAgainstMap(t *testing.T) {
	t.Parallel()
	seeds := uint64(60)
	if testing.Short() {
		seeds = 3
	}
	for seed := range testseed.Range(seeds) {
		w := &twin{t: t, fs: vfs.NewCrashableMem(), dir: "/d", r: rand.New(rand.NewPCG(seed, 5)), want: map[int]string{}}
		w.open()
		for range 150 {
			switch p := w.r.IntN(100); {
			case p < 1: // without a scan, which would sort all rows
				w.kill()
				w.compareGets("a kill")
			case p < 70:
				w.apply()
			case p < 78:
				w.drop()
			case p < 86: // some rows go early
				lo := w.r.IntN(40)
				if err := w.s.Scan(twinKey(lo), twinKey(lo+1), func(_, _ []byte) bool { return false }); err != nil {
					t.Fatal(err)
				}
			case p < 92:
				if err := w.s.flush(layout.StripeSet(w.r.Uint32()) & layout.AllStripes); err != nil {
					t.Fatal(err)
				}
			case p < 95:
				w.s.cache.Clear()
				w.compare("all")
			case p < 98:
				w.kill()
				w.compare("a kill")
			default:
				w.restore()
				w.compare("a restore")
			}
		}
		w.s.cache.Clear()
		w.compare("all")
		if err := w.s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestBufferKeepsFewLogs: one key row that rests in the buffer does not keep the logs of all that is written beside it.
func TestBufferKeepsFewLogs(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), small(Options{SyncInterval: time.Hour}))
	defer func() { _ = s.Close() }()
	put(t, s, 1, "rests")
	for i := range 200 { // more than the memtables hold
		c, err := s.Apply([]object.Write{{Key: fmt.Append([]byte("x"), i%5), Row: make([]byte, 500<<10)}})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.flush(s.buffer.Due()); err != nil {
		t.Fatal(err)
	}
	if n, _ := s.fs.Kept().Count(); n > writebuffer.MostKept {
		t.Errorf("%d logs are kept, want %d at most", n, writebuffer.MostKept)
	}
	if !has(t, s, 1) {
		t.Error("the row is gone")
	}
}

// TestAbsentKeysReadNoTable: a key that does not exist is found out in memory, also after a start, once the slots were looked through.
func TestAbsentKeysReadNoTable(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const keys = 300
	reads := func(s *Store, from int) (n int64) {
		s.cache.Clear()
		before := s.Metrics().DiskReads
		for i := from; i < from+keys; i++ {
			if has(t, s, i) != (from == 0) {
				t.Fatalf("row %d is wrong", i)
			}
		}
		return s.Metrics().DiskReads - before
	}
	for _, start := range []string{"the first", "the next"} {
		s := mustOpen(t, dir, small(Options{}))
		if start == "the first" {
			for i := range keys {
				put(t, s, i, "x")
			}
		} else if n := reads(s, 1000); n != keys {
			t.Errorf("%d keys were known to be absent before anybody looked", keys-n)
		}
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		if n := reads(s, 0); n != keys {
			t.Errorf("after %s start %d of %d rows were read from tables", start, n, keys)
		}
		if n := reads(s, 1000); start == "the first" && n > keys/20 { // some share their 16 bits with others
			t.Errorf("after %s start %d of %d absent keys were looked for in tables", start, n, keys)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestScanAfterFailure: a store that has failed gives Pebble no more rows. A scan that would miss them fails, each time.
func TestScanAfterFailure(t *testing.T) {
	s := mustOpen(t, "/d", small(Options{FS: vfs.NewMem(), SyncInterval: time.Hour}))
	put(t, s, 1, "x")
	failed := s.latch.Fail("test", errors.New("broken"))
	for i := range 2 {
		err := s.Scan(enginetest.Key(0), enginetest.Key(9), func(_, _ []byte) bool { return true })
		if !errors.Is(err, ErrFatal) {
			t.Errorf("scan %d: %v, want %v", i, err, failed)
		}
	}
	if !has(t, s, 1) {
		t.Error("the row cannot be read")
	}
	if err := s.Close(); !errors.Is(err, ErrFatal) {
		t.Errorf("close: %v", err)
	}
}

// Lose removes ranges while no generation can go: that must not wait for one.
func TestRemovalsWhileNothingRetires(t *testing.T) {
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	s.flushing.Lock()
	defer s.flushing.Unlock()
	for i := range 2 * writebuffer.MostRemovals {
		c, err := s.DropRange(enginetest.Key(i), enginetest.Key(i+1), nil)
		if err == nil {
			err = c.Wait()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
