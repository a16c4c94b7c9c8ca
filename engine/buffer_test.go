package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/writebuffer"
	"github.com/rondokv/rondo/test/enginetest"
	"github.com/rondokv/rondo/test/testseed"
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

// borderWriter changes the two slots beside a border between parts or sorters, and checks each result.
type borderWriter struct {
	store  *Store
	border object.Slot
	rng    *rand.Rand
	rows   map[string][]byte
}

func (w *borderWriter) span(space byte) object.Write {
	return object.Write{Key: object.AppendSideKey(nil, space, w.border-1), End: object.AppendSideKey(nil, space, w.border+1)}
}

func (w *borderWriter) write() error {
	var ws []object.Write
	if w.rng.IntN(20) == 0 {
		ws = append(ws, w.span(object.SpaceData), w.span(object.SpaceJournal))
	}
	for _, slot := range []object.Slot{w.border - 1, w.border} {
		name := fmt.Append(nil, w.rng.IntN(10))
		ws = append(ws,
			object.Write{Key: object.AppendRowKey(nil, object.Secret{}, slot, object.KeyRef{Name: name}, nil), Row: testRow(100+w.rng.IntN(8000), 1)},
			object.Write{Key: append(object.AppendSideKey(nil, object.SpaceJournal, slot), name...), Row: testRow(20+w.rng.IntN(50), 2)})
	}
	w.rows = applied(w.rows, ws)
	commit, err := w.store.Apply(ws)
	if err != nil {
		return err
	}
	return commit.Wait()
}

func (w *borderWriter) check(s *Store) (err error) {
	got := map[string][]byte{}
	for _, span := range []object.Write{w.span(object.SpaceData), w.span(object.SpaceJournal)} {
		err = errors.Join(err, s.Scan(span.Key, span.End, func(key, row []byte) bool {
			got[string(key)] = bytes.Clone(row)
			return true
		}))
	}
	if err == nil && !maps.EqualFunc(got, w.rows, bytes.Equal) {
		return fmt.Errorf("at slot %d, %d rows differ from the %d written rows", w.border, len(got), len(w.rows))
	}
	return err
}

// Writes, scans and flushes meet in all parts. After a crash, a store with any number of parts has the same rows.
func TestPartsUnderConcurrentWrites(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "/d", small(Options{FS: fs, Durability: Always, SyncInterval: DefaultSyncInterval}))
	defer func() { _ = s.Close() }()
	var writers []*borderWriter
	var running sync.WaitGroup
	for border := layout.StripeSlots / 2; border < object.SlotCount; border += layout.StripeSlots / 2 {
		w := &borderWriter{store: s, border: object.Slot(border), rng: rand.New(rand.NewPCG(uint64(border), 0))}
		writers = append(writers, w)
		running.Go(func() {
			var err error
			for i := 0; i < testseed.Size(100, 40) && err == nil; i++ {
				if err = w.write(); err == nil && i%7 == 0 {
					err = w.check(s)
				}
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	for _, parts := range []int{1, 4} {
		left := fs.CrashClone(vfs.CrashCloneCfg{RNG: rand.New(rand.NewPCG(1, 1))})
		next := mustOpen(t, "/d", small(Options{FS: left, BufferParts: parts, BootID: func() string { return "next" }}))
		for _, w := range writers {
			noError(t, w.check(next))
		}
		noError(t, next.Close())
	}
}

// striped is a store in which one row of stripe 0 keeps the logs, while all other stripes went into tables in turn.
func striped(t *testing.T, dir string) (*Store, map[string]string) {
	t.Helper()
	s := mustOpen(t, dir, small(Options{SyncInterval: time.Hour}))
	t.Cleanup(func() { _ = s.Close() })
	want := map[string]string{}
	for n := range layout.DataStripes {
		key := dataKey(n*layout.StripeSlots, n)
		want[string(key)] = fmt.Sprint(n)
		mustApply(t, s, object.Write{Key: key, Row: enginetest.Row(fmt.Sprint(n))})
		if err := errors.Join(s.flush(1<<n&^1), s.Sync()); err != nil {
			t.Fatal(err)
		}
	}
	return s, want
}

func TestTablesOfStripesDoNotOverlap(t *testing.T) {
	s, _ := striped(t, t.TempDir())
	key := dataKey((layout.DataStripes-1)*layout.StripeSlots, layout.DataStripes-1)
	levels, err := s.db.SSTables()
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range slices.Concat(levels...) {
		if lo, hi := string(table.Smallest.UserKey), string(table.Largest.UserKey); lo <= string(key) && string(key) < hi {
			t.Errorf("a table reaches from %x to %x", lo, hi)
		}
	}
}

func TestStartSkipsStripesThatAreInTables(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, want := striped(t, dir)
	s := mustOpen(t, killed(t, dir), small(Options{SyncInterval: time.Hour}))
	defer s.Close()
	wantRows(t, s, want)
	if got := s.Metrics().DiskReads; got < layout.DataStripes-1 {
		t.Errorf("%d rows were read from tables: others came into the buffer again", got)
	}
}

func TestMissingLogInTheMiddle(t *testing.T) {
	dir := t.TempDir()
	s, _ := striped(t, dir)
	dir = killed(t, dir)
	name := fmt.Sprintf("%06d.log", s.fs.Kept().Numbers()[2])
	if err := os.Remove(filepath.Join(dir, rowsDir, name)); err != nil {
		t.Fatal(err)
	}
	var corrupt *damage.CorruptError
	if _, err := Open(dir, small(Options{})); !errors.As(err, &corrupt) || filepath.Base(corrupt.File) != name {
		t.Fatalf("without %s: %v", name, err)
	}
	for _, accept := range []bool{true, false} { // once is enough
		s := mustOpen(t, dir, small(Options{AcceptDataLoss: accept, SyncInterval: time.Hour}))
		defer s.Close()
		if s.Recovery().DamagedLog != accept {
			t.Errorf("accepting %v: %+v", accept, s.Recovery())
		}
		dir = killed(t, dir)
	}
}

func TestIdleStoreFreesLogs(t *testing.T) {
	s, _ := striped(t, t.TempDir())
	s.flushing.Lock() // or the background could flush what is due
	defer s.flushing.Unlock()
	busy := s.buffer.Due()
	for range writebuffer.IdleTicks {
		s.buffer.Tick(0, 0)
	}
	if idle := s.buffer.Due(); busy != 0 || idle != 1 {
		t.Errorf("due are stripes %b while it is busy, and %b while it is idle", busy, idle)
	}
}

func TestLullShortensTheLogs(t *testing.T) {
	s := mustOpen(t, "/d", small(Options{FS: vfs.NewMem(), SyncInterval: time.Hour}))
	defer s.Close()
	s.flushing.Lock() // or the background could flush what is due
	defer s.flushing.Unlock()
	for _, c := range []struct {
		bytes int
		due   bool
	}{{100 << 10, false}, {900 << 10, true}} {
		put(t, s, 1, string(make([]byte, c.bytes)))
		for i := range writebuffer.IdleTicks + 1 {
			s.buffer.Tick(int64(1+i), s.stats.bytesIn.Load()+int64(i))
			if due := s.buffer.Due() != 0; due != (c.due && i == writebuffer.IdleTicks) {
				t.Errorf("%d intervals after %d bytes, a stripe is due: %v", i, c.bytes, due)
			}
		}
	}
}

// TestPowerLossWhileStripesGo writes many times what the buffer holds, and cuts the power at whatever the background is doing.
func TestPowerLossWhileStripesGo(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.First()+1, 2))
	fs, want := vfs.NewCrashableMem(), map[string]string{}
	rounds := testseed.Size(12, 2)
	for round := range rounds {
		s := mustOpen(t, "/d", Options{
			FS: fs, Durability: Always, RowCacheBytes: -1, BlockCacheBytes: 8 << 20, MemTableBytes: 256 << 10, DiskReserve: -1,
			SyncInterval: DefaultSyncInterval, BootID: func() string { return fmt.Sprint(round) },
		})
		wantRows(t, s, want)
		for i := range 500 + r.IntN(2000) {
			n := r.IntN(2000)
			w, v := object.Write{Key: dataKey(n*8, n)}, ""
			switch p := r.IntN(20); {
			case p == 0:
				w.End = object.AppendSlotKey(nil, uint16(n*8+1))
			case p > 2:
				v = strings.Repeat(fmt.Sprint(round, i), 1+r.IntN(300))
				w.Row = enginetest.Row(v)
			}
			mustApply(t, s, w)
			want[string(w.Key)] = v
			if r.IntN(100) == 0 { // as once a second: it notes which logs are needed
				if err := s.Sync(); err != nil {
					t.Fatal(err)
				}
			}
		}
		fs = fs.CrashClone(vfs.CrashCloneCfg{RNG: r})
		wantRows(t, s, want)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// restarted is a store that can stop in every way, and then starts again.
type restarted struct {
	*Store
	t    *testing.T
	mem  *vfs.MemFS
	boot string
}

func newRestarted(t *testing.T) *restarted {
	r := &restarted{t: t, mem: vfs.NewCrashableMem(), boot: "boot"}
	r.Store = mustOpen(t, "/data", r.options())
	t.Cleanup(func() { noError(t, r.Close()) })
	return r
}

func (r *restarted) options() Options {
	o, boot := small(Options{FS: r.mem, SyncInterval: time.Hour}), r.boot
	o.RowCacheBytes, o.MemTableBytes, o.BootID = -1, 1<<20, func() string { return boot }
	return o
}

func (r *restarted) reopen() {
	noError(r.t, r.Close())
	r.Store = mustOpen(r.t, r.dir, r.options())
}

func (r *restarted) kill() {
	r.mem = r.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
	r.reopen()
}

func (r *restarted) cutPower() {
	r.mem, r.boot = r.mem.CrashClone(vfs.CrashCloneCfg{}), r.boot+"+"
	r.reopen()
}

func (r *restarted) syncAndCutPower() {
	noError(r.t, r.Sync())
	r.cutPower()
}

func (r *restarted) restore() {
	_, err := r.Copy(RowsPath(r.dir + "+"))
	noError(r.t, errors.Join(err, r.Close()))
	r.Store = adopt(r.t, r.dir+"+", Adoption{Node: 7}, r.options())
	r.reopen() // without a row cache
}

// sortRows brings all buffered rows into the memtable.
func sortRows(t *testing.T, s *Store) {
	t.Helper()
	noError(t, s.Left().Scan([]byte{object.SpaceData}, []byte{object.SpaceJournal + 1}, func(_, _ []byte) bool { return false }))
}

func TestRowIsLoggedOnce(t *testing.T) {
	const rows, length = 100, 2000
	r := newRestarted(t)
	before := r.fs.Age().Bytes
	for n := range rows {
		mustApply(t, r.Store, object.Write{Key: dataKey(n*100, n), Row: testRow(length, 1)})
		if n == rows/2 {
			sortRows(t, r.Store)
		}
	}
	noError(t, errors.Join(r.Flush(), r.Sync()))
	if logged := r.fs.Age().Bytes - before; logged < rows*length || logged > rows*length*11/10 {
		t.Errorf("%d bytes were logged for %d bytes of rows", logged, rows*length)
	}
}

func TestSortedRowsSurvive(t *testing.T) {
	for name, stop := range map[string]func(*restarted){
		"kill": (*restarted).kill, "power cut": (*restarted).syncAndCutPower, "close": (*restarted).reopen, "copy": (*restarted).restore,
	} {
		t.Run(name, func(t *testing.T) {
			r, replaced, deleted := newRestarted(t), dataKey(7, 1), dataKey(7, 2)
			mustApply(t, r.Store, object.Write{Key: replaced, Row: enginetest.Row("old")}, object.Write{Key: deleted, Row: enginetest.Row("old")})
			noError(t, r.Flush())
			want := object.Write{Key: replaced, Row: enginetest.Row("new")}
			mustApply(t, r.Store, want, object.Write{Key: deleted})
			sortRows(t, r.Store)
			for _, when := range []string{"the first start", "the second start"} {
				stop(r)
				wantSlot(t, when, r.Store, []object.Write{want})
			}
		})
	}
}

func TestSortedRowsSurviveACloseThatCannotFlush(t *testing.T) {
	var full atomic.Bool
	o := small(Options{FS: &failFS{FS: vfs.NewMem(), fail: func(op, name string) error {
		if full.Load() && op == "create" && strings.HasSuffix(name, ".sst") {
			return syscall.ENOSPC
		}
		return nil
	}}})
	s, want := mustOpen(t, "/data", o), object.Write{Key: dataKey(7, 1), Row: enginetest.Row("sorted")}
	mustApply(t, s, want)
	sortRows(t, s)
	full.Store(true)
	noError(t, s.Close())
	full.Store(false)
	s = mustOpen(t, "/data", o)
	wantSlot(t, "after the start", s, []object.Write{want})
	noError(t, s.Close())
}

// statHook calls a function before each Stat of one name.
type statHook struct {
	vfs.FS
	name   string
	before func()
}

func (f *statHook) Stat(name string) (vfs.FileInfo, error) {
	if name == f.name {
		f.before()
	}
	return f.FS.Stat(name)
}

// Pebble looks for the parent of a copy after it has chosen the tables, and before the log is cut. The flush ends there.
func TestFlushEndsDuringACopy(t *testing.T) {
	var armed atomic.Bool
	mem, flushing, resume, flushed := vfs.NewMem(), make(chan struct{}), make(chan struct{}), make(chan error, 1)
	disk := &statHook{name: "/copy", FS: &failFS{FS: mem, fail: func(op, name string) error {
		if op == "write" && strings.HasSuffix(name, ".sst") && armed.CompareAndSwap(true, false) {
			close(flushing)
			<-resume
		}
		return nil
	}}}
	s := mustOpen(t, "/data", small(Options{FS: disk, SyncInterval: time.Hour}))
	put(t, s, 0, "flushed meanwhile")
	armed.Store(true)
	go func() { flushed <- errors.Join(s.Flush(), s.Sync()) }()
	<-flushing
	flushErr := errors.New("the flush has not ended")
	disk.before = sync.OnceFunc(func() {
		close(resume)
		flushErr = <-flushed
	})
	_, err := s.CopyNotifying(RowsPath("/copy"), func() error { return flushErr })
	noError(t, err)
	noError(t, s.Close())
	c := adopt(t, "/copy", Adoption{Node: 7}, Options{FS: mem})
	wantRows(t, c, map[string]string{string(enginetest.Key(0)): "flushed meanwhile"})
	noError(t, c.Close())
}

// members is a store of sets, all in one slot, with a small row cache, so that most reads go further.
type members struct {
	t   *testing.T
	fs  *vfs.MemFS
	s   *Store
	has map[string]bool
}

const membersSlot = 7

func memberKey(set, n int) []byte {
	return object.AppendRowKey(nil, object.Secret{}, membersSlot, object.KeyRef{Name: fmt.Append(nil, "set", set)}, object.Member(fmt.Append(nil, n)))
}

func (m *members) open() {
	m.t.Helper()
	m.s = mustOpen(m.t, "dir", Options{FS: m.fs, RowCacheBytes: 8 << 20, BlockCacheBytes: 1 << 20, MemTableBytes: 1 << 20, DiskReserve: -1})
}

func (m *members) apply(ws ...object.Write) {
	m.t.Helper()
	if _, err := m.s.Apply(ws); err != nil {
		m.t.Fatal(err)
	}
	for _, w := range ws {
		m.has[string(w.Key)] = w.Row != nil
	}
}

func (m *members) drop(set int) {
	m.t.Helper()
	key := memberKey(set, 0)
	lo, hi := object.ElementRange(key[:object.KeyRowLen(key)])
	if _, err := m.s.DropRange(lo, hi, nil); err != nil {
		m.t.Fatal(err)
	}
	for k := range m.has {
		if k >= string(lo) && k < string(hi) {
			m.has[k] = false
		}
	}
}

// all checks every member that ever was, without the row cache.
func (m *members) all() {
	m.t.Helper()
	m.s.cache.Clear()
	for k := range m.has {
		m.check([]byte(k))
	}
}

func (m *members) check(key []byte) {
	m.t.Helper()
	row, err := m.s.Get(nil, key)
	if err != nil || (row != nil) != m.has[string(key)] {
		m.t.Fatalf("%x: a row of %d bytes, %v; want one: %v", key, len(row), err, m.has[string(key)])
	}
}

// TestElementRows compares reads with a map, across removals of whole sets and restarts.
func TestElementRows(t *testing.T) {
	t.Parallel()
	m := &members{t: t, fs: vfs.NewMem(), has: map[string]bool{}}
	m.open()
	r := rand.New(rand.NewPCG(testseed.First()+1, 2))
	some := func() {
		for range 200 {
			w := object.Write{Key: memberKey(r.IntN(3), r.IntN(40_000)), Row: enginetest.Row("")}
			if r.IntN(4) == 0 {
				w.Row = nil
			}
			m.apply(w)
			m.check(memberKey(r.IntN(3), r.IntN(40_000)))
			m.check(w.Key)
		}
	}
	for range testseed.Size(150, 30) {
		some()
	}
	for round := range 3 {
		m.drop(round)
		some()
		m.all()
	}
	for round := range 3 {
		if err := m.s.Close(); err != nil {
			t.Fatal(err)
		}
		m.open()
		m.all()
		m.drop(round)
		some()
		m.all()
	}
	if err := m.s.Close(); err != nil {
		t.Fatal(err)
	}
}
