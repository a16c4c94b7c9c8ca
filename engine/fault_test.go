package engine

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/test/enginetest"
	"github.com/rondokv/rondo/test/testseed"
)

func put(t testing.TB, s *Store, n int, payload string) {
	t.Helper()
	c, err := s.Apply([]object.Write{{Key: enginetest.Key(n), Row: enginetest.Row(payload)}})
	if err != nil {
		t.Fatalf("apply: %v", err)
	}
	if err := c.Wait(); err != nil {
		t.Fatalf("wait: %v", err)
	}
}

func has(t testing.TB, s *Store, n int) bool {
	t.Helper()
	row, err := s.Get(nil, enginetest.Key(n))
	if err != nil {
		t.Fatalf("get %d: %v", n, err)
	}
	return row != nil
}

// killed copies the directory of an open store as the death of its process would leave it: every byte written is there. Pebble adds and removes
// files in the background. If it does so during the copy, the copy is made again.
func killed(t testing.TB, dir string) string {
	t.Helper()
	for {
		to := t.TempDir()
		err := os.CopyFS(to, os.DirFS(dir))
		if err == nil && slices.Equal(rowFiles(to), rowFiles(dir)) {
			return to
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
}

// rowFiles lists the names of Pebble's files, and the size of each manifest and table.
func rowFiles(dir string) (files []string) {
	entries, _ := os.ReadDir(filepath.Join(dir, rowsDir)) // a damaged store may lack the directory
	for _, e := range entries {
		files = append(files, e.Name())
		if info, err := e.Info(); err == nil && (strings.HasPrefix(e.Name(), "MANIFEST") || filepath.Ext(e.Name()) == ".sst") {
			files = append(files, strconv.FormatInt(info.Size(), 10))
		}
	}
	return files
}

// theFile returns the newest file that matches.
func theFile(t testing.TB, dir, pattern string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, rowsDir, pattern))
	if err != nil || len(names) == 0 {
		t.Fatalf("no %s in %s: %v", pattern, dir, err)
	}
	return names[len(names)-1]
}

func flip(t testing.TB, name string, at int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x10
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

func size(t testing.TB, name string) int64 {
	t.Helper()
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// TestFlippedLog flips bytes all over the log that a killed process left: of a fresh directory's first log, too.
func TestFlippedLog(t *testing.T) {
	t.Parallel()
	for _, d := range []Durability{EverySec, Always} {
		for _, fresh := range []bool{true, false} {
			t.Run(fmt.Sprintf("%v/fresh=%v", d, fresh), func(t *testing.T) {
				if testing.Short() && fresh != (d == EverySec) {
					t.Skip("runs only without -short")
				}
				dir := t.TempDir()
				o := small(Options{Durability: d})
				if !fresh {
					if err := mustOpen(t, dir, o).Close(); err != nil {
						t.Fatal(err)
					}
				}
				s := mustOpen(t, dir, o)
				defer s.Close()
				for i := range 400 {
					put(t, s, i, strings.Repeat("x", 300))
				}
				log := size(t, theFile(t, dir, "*.log"))
				for _, at := range []int64{0, log / 2, log - 10, 3, 5, 8, log / 7, log - 5000, log - 400}[:testseed.Size(9, 3)] {
					found := killed(t, dir)
					flip(t, theFile(t, found, "*.log"), at)
					s, err := Open(found, o)
					if err == nil {
						t.Fatalf("byte %d of %d flipped: opened, %+v", at, log, s.Recovery())
					}
					if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), ".log") || !strings.Contains(err.Error(), "--accept-data-loss") {
						t.Fatalf("byte %d of %d flipped: %v", at, log, err)
					}
				}
				found := killed(t, dir)
				flip(t, theFile(t, found, "*.log"), log/2)
				o.AcceptDataLoss = true
				left := mustOpen(t, found, o)
				defer left.Close()
				if !has(t, left, 100) || has(t, left, 399) || !left.Recovery().DamagedLog || left.Recovery().Dropped == 0 {
					t.Fatalf("data loss accepted: %+v", left.Recovery())
				}
			})
		}
	}
}

// TestShortLog cuts the log of a killed process: before the high-water mark that is a loss, behind it a write cut off.
func TestShortLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := small(Options{})
	s := mustOpen(t, dir, o)
	defer s.Close()
	for i := range 100 {
		put(t, s, i, "before")
	}
	atMark := size(t, theFile(t, dir, "*.log"))
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	for i := 100; i < 199; i++ {
		put(t, s, i, "behind")
	}
	last := size(t, theFile(t, dir, "*.log")) // where the record of the last write begins
	put(t, s, 199, "behind")

	cut := func(n int64) string {
		found := killed(t, dir)
		if err := os.Truncate(theFile(t, found, "*.log"), n); err != nil {
			t.Fatal(err)
		}
		return found
	}
	left := mustOpen(t, cut(last+20), o)
	if !has(t, left, 99) || !has(t, left, 198) || has(t, left, 199) {
		t.Error("a log cut in its last record lost more or less than that")
	}
	if err := left.Close(); err != nil {
		t.Fatal(err)
	}
	// In the middle of a record the scan sees it, at the end of one only the mark does.
	for _, n := range []int64{atMark, atMark - 7} {
		found := cut(n)
		_, err := Open(found, o)
		if !errors.Is(err, ErrTruncatedLog) && !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "--accept-data-loss") {
			t.Fatalf("log cut before the mark: %v", err)
		}
		if n == atMark && !errors.Is(err, ErrTruncatedLog) {
			t.Errorf("log cut between two records: %v", err)
		}
		if _, err = Open(found, o); err == nil {
			t.Fatal("refused once, opened the second time")
		}
		accept := o
		accept.AcceptDataLoss = true
		left := mustOpen(t, found, accept)
		if !has(t, left, 90) || !left.Recovery().TruncatedLog && !left.Recovery().DamagedLog {
			t.Errorf("data loss accepted: %+v", left.Recovery())
		}
		if err := left.Close(); err != nil {
			t.Fatal(err)
		}
		if err := mustOpen(t, found, o).Close(); err != nil { // accepted once, it is over
			t.Fatal(err)
		}
	}
}

// TestTornTail: after a loss of power under EverySec, damage behind the mark is the end of the log, before it is damage.
func TestTornTail(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := small(Options{BootID: func() string { return "one" }})
	s := mustOpen(t, dir, o)
	defer s.Close()
	for i := range 100 {
		put(t, s, i, strings.Repeat("x", 300))
	}
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	mark := size(t, theFile(t, dir, "*.log"))
	for i := 100; i < 200; i++ {
		put(t, s, i, strings.Repeat("x", 300))
	}
	rebooted := o
	rebooted.BootID = func() string { return "two" }
	for _, c := range []struct {
		at   int64
		o    Options
		want error
	}{
		{mark + 10_000, rebooted, nil},
		{mark - 10_000, rebooted, ErrCorrupt},
		{mark + 10_000, o, ErrCorrupt},
	} {
		found := killed(t, dir)
		flip(t, theFile(t, found, "*.log"), c.at)
		left, err := Open(found, c.o)
		if !errors.Is(err, c.want) {
			t.Fatalf("damage %d from the mark: %v, want %v", c.at-mark, err, c.want)
		}
		if err != nil {
			continue
		}
		if r := left.Recovery(); !has(t, left, 99) || has(t, left, 199) || !r.TornTail || r.Dropped == 0 || r.TruncatedLog {
			t.Errorf("torn tail: %+v", r)
		}
		if err := left.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFlippedManifest(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := small(Options{})
	s := mustOpen(t, dir, o)
	for i := range testseed.Size(20, 6) { // each flush is an edit
		put(t, s, i, "x")
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	defer s.Close()
	n := size(t, theFile(t, dir, "MANIFEST-*"))
	for _, at := range []int64{2, 20, n / 3, n / 2, n - 30, n - 1} {
		found := killed(t, dir)
		flip(t, theFile(t, found, "MANIFEST-*"), at)
		tables, _ := filepath.Glob(filepath.Join(found, rowsDir, "*.sst"))
		if _, err := Open(found, o); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("byte %d of %d flipped: %v", at, n, err)
		}
		if left, _ := filepath.Glob(filepath.Join(found, rowsDir, "*.sst")); len(left) != len(tables) {
			t.Fatalf("byte %d flipped: %d of %d tables are left", at, len(left), len(tables))
		}
	}
}

func TestFlippedTable(t *testing.T) {
	t.Parallel()
	const rows = 2000
	step := testseed.Size(1, 10) // Pebble takes long over a row that it cannot read
	dir := t.TempDir()
	o := small(Options{})
	s := mustOpen(t, dir, o)
	for i := range rows {
		put(t, s, i, fmt.Sprintf("%d %d %d", i, i*i*7919, i*31337))
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	flip(t, dataTable(t, dir), 3000)
	s = mustOpen(t, dir, o)
	defer s.Close()
	bad := 0
	for i := 0; i < rows; i += step {
		row, err := s.Get(nil, enginetest.Key(i))
		var q *damage.QuarantinedError
		switch {
		case errors.As(err, &q):
			bad++
		case err != nil || row == nil:
			t.Fatalf("row %d: %q, %v", i, row, err)
		}
	}
	if bad == 0 || bad == rows/step || s.Metrics().QuarantinedRows != int64(bad) {
		t.Fatalf("%d rows quarantined, metrics say %d", bad, s.Metrics().QuarantinedRows)
	}
	if err := s.Scan(enginetest.Key(0), enginetest.Key(3000), func(_, _ []byte) bool { return true }); !errors.Is(err, ErrQuarantined) {
		t.Fatalf("scan over a bad block: %v", err)
	}
}

func TestBadRow(t *testing.T) {
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	for i := range 3 {
		put(t, s, i, "good")
	}
	if err := s.Flush(); err != nil { // rows that are in memory are not checked
		t.Fatal(err)
	}
	row := enginetest.Row("bad")
	row[5] ^= 1
	b := s.db.NewBatch()
	if err := errors.Join(b.Set(enginetest.Key(1), row, nil), b.Commit(pebble.Sync), s.db.Flush()); err != nil {
		t.Fatal(err)
	}
	s.cache.Clear()
	s.points.Refresh() // the row has bypassed the write buffer
	_, err := s.Get(nil, enginetest.Key(1))
	var q *damage.QuarantinedError
	if !errors.As(err, &q) || string(q.Key) != string(enginetest.Key(1)) || !errors.Is(err, object.ErrCorrupt) {
		t.Fatalf("get of a bad row: %v", err)
	}
	all := func(_, _ []byte) bool { return true }
	if err := s.Scan(enginetest.Key(0), enginetest.Key(9), all); !errors.As(err, &q) || string(q.Key) != string(enginetest.Key(1)) {
		t.Fatalf("scan over a bad row: %v", err)
	}
	behind := 0
	if err := s.Scan(append(q.Key, 0), enginetest.Key(9), func(_, _ []byte) bool { behind++; return true }); err != nil || behind != 1 {
		t.Fatalf("scan behind the bad row: %d rows, %v", behind, err)
	}
}

// TestFirstLogFormat: the log that takes the first writes of a new directory is one whose damage can be told.
func TestFirstLogFormat(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{}))
	defer s.Close()
	put(t, s, 1, "x")
	const headerSync, typeLastLog = 19, 8 // see the format in package damage
	b, err := os.ReadFile(theFile(t, dir, "*.log"))
	if err != nil || len(b) < headerSync || b[6] <= typeLastLog {
		t.Fatalf("first chunk has type %d, want above %d (%v)", b[6], typeLastLog, err)
	}
}

// TestMissingLog: a log that is gone is noticed though Pebble does not need it, because rows of the write buffer were only there.
func TestMissingLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := small(Options{})
	s := mustOpen(t, dir, o)
	defer s.Close()
	put(t, s, 1, "x")
	log := theFile(t, dir, "*.log")
	if err := s.db.Flush(); err != nil { // begins another log
		t.Fatal(err)
	}
	put(t, s, 2, "x")
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	found := killed(t, dir)
	if err := os.Remove(filepath.Join(found, rowsDir, filepath.Base(log))); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(found, o); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), filepath.Base(log)) {
		t.Fatalf("a log is missing: %v", err)
	}
	o.AcceptDataLoss = true
	left := mustOpen(t, found, o)
	defer left.Close()
	if has(t, left, 1) || !has(t, left, 2) || !left.Recovery().DamagedLog {
		t.Errorf("data loss accepted: %+v", left.Recovery())
	}
}

// TestFailedWrite: after one failed write or sync nothing is acknowledged, OnFatal is called once, the sync is not tried
// again, and Close returns.
func TestFailedWrite(t *testing.T) {
	for _, c := range []struct {
		d        Durability
		op, file string
	}{
		{Always, "sync", ".log"}, {Always, "write", ".log"}, {EverySec, "write", ".log"}, {No, "write", ".log"},
		{EverySec, "sync", ".log"}, {EverySec, "sync", identityName},
	} {
		t.Run(fmt.Sprint(c.d, c.op, c.file), func(t *testing.T) {
			var armed atomic.Bool
			var failures, fatals atomic.Int64
			fs := &failFS{FS: vfs.NewMem(), fail: func(op, name string) error {
				if armed.Load() && op == c.op && strings.HasSuffix(name, c.file) {
					failures.Add(1)
					return syscall.EIO
				}
				return nil
			}}
			fatal := make(chan error, 10)
			s := mustOpen(t, "/d", small(Options{FS: fs, Durability: c.d, OnFatal: func(err error) { fatals.Add(1); fatal <- err }}))
			put(t, s, 1, "before")
			armed.Store(true)
			commit, err := s.Apply([]object.Write{{Key: enginetest.Key(2), Row: enginetest.Row("x")}})
			if err == nil {
				err = commit.Wait()
			}
			if c.d == Always && err == nil || c.op == "write" && err == nil {
				t.Fatal("a write was acknowledged whose log failed")
			}
			if err := s.Sync(); !errors.Is(err, ErrFatal) || !errors.Is(err, syscall.EIO) {
				t.Fatalf("sync: %v", err)
			}
			if err := <-fatal; !errors.Is(err, syscall.EIO) {
				t.Fatalf("OnFatal got %v", err)
			}
			for range 3 {
				if _, err := s.Apply([]object.Write{{Key: enginetest.Key(3), Row: enginetest.Row("x")}}); !errors.Is(err, ErrFatal) {
					t.Fatalf("apply after the failure: %v", err)
				}
				if err := errors.Join(s.Sync(), s.RaiseCeiling(1<<60)); !errors.Is(err, ErrFatal) {
					t.Fatalf("after the failure: %v", err)
				}
			}
			if !has(t, s, 1) {
				t.Error("reads go on until the process ends")
			}
			if err := s.Close(); !errors.Is(err, ErrFatal) {
				t.Errorf("close: %v", err)
			}
			if failures.Load() != 1 || fatals.Load() != 1 {
				t.Errorf("the operation was tried %d times, OnFatal called %d times", failures.Load(), fatals.Load())
			}
		})
	}
}

func TestDiskReserve(t *testing.T) {
	fs := vfs.NewMem()
	usage := func(free uint64) {
		fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: free, TotalBytes: 1 << 30, UsedBytes: 1<<30 - free})
	}
	usage(500 << 20)
	o := small(Options{FS: fs, DiskReserve: 64 << 20, SyncInterval: time.Hour})
	s := mustOpen(t, "/d", o)
	defer s.Close()
	put(t, s, 1, "fits")
	usage(40 << 20)
	s.disk.check()
	grow := []object.Write{{Key: enginetest.Key(2), Row: enginetest.Row("x")}}
	if _, err := s.Apply(grow); !errors.Is(err, ErrDiskFull) {
		t.Fatalf("under the reserve: %v", err)
	}
	if !s.Metrics().DiskFull || s.Metrics().Refused != 1 {
		t.Errorf("metrics: %+v", s.Metrics())
	}
	for _, free := range []func() (object.Commit, error){
		func() (object.Commit, error) { return s.Apply([]object.Write{{Key: enginetest.Key(1)}}) },
		func() (object.Commit, error) { return s.ApplyFreeing(grow) },
		func() (object.Commit, error) { return s.DropRange(enginetest.Key(0), enginetest.Key(9), nil) },
	} {
		c, err := free()
		if err != nil {
			t.Fatalf("freeing room: %v", err)
		}
		if err := c.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	usage(8 << 20)
	s.disk.check()
	if _, err := s.ApplyFreeing(grow); !errors.Is(err, ErrDiskFull) {
		t.Fatalf("in the last quarter: %v", err)
	}
	usage(66 << 20) // above the reserve, but not clearly
	s.disk.check()
	if _, err := s.Apply(grow); !errors.Is(err, ErrDiskFull) {
		t.Fatalf("just above the reserve: %v", err)
	}
	usage(100 << 20)
	s.disk.check()
	put(t, s, 3, "fits again")
}

func TestState(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{}))
	if v, err := s.LoadState("counts"); v != nil || err != nil {
		t.Fatalf("nothing saved: %q, %v", v, err)
	}
	if err := s.SaveState("counts", []byte("abc")); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, dir, small(Options{}))
	defer s.Close()
	if v, err := s.LoadState("counts"); string(v) != "abc" || err != nil {
		t.Fatalf("saved: %q, %v", v, err)
	}
	if err := s.SaveState("counts", nil); err != nil {
		t.Fatal(err)
	}
	if v, err := s.LoadState("counts"); v != nil || err != nil {
		t.Fatalf("forgotten: %q, %v", v, err)
	}
}

// TestMarkMoves: the background syncs and marks by itself.
func TestMarkMoves(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{SyncInterval: time.Millisecond}))
	defer s.Close()
	before := s.id.get().Mark
	put(t, s, 1, "x")
	for deadline := time.Now().Add(time.Minute); s.id.get().Mark == before; {
		if time.Now().After(deadline) {
			t.Fatal("the mark does not move")
		}
		<-time.After(time.Millisecond)
	}
	if s.Metrics().Syncs == 0 {
		t.Error("no sync")
	}
}

// failFS fails operations of files whose name and operation match.
type failFS struct {
	vfs.FS
	fail func(op, name string) error
}

type failFile struct {
	vfs.File
	fs   *failFS
	name string
}

func (f *failFS) wrap(file vfs.File, name string, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &failFile{file, f, name}, nil
}

func (f *failFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.fail("create", name); err != nil {
		return nil, err
	}
	file, err := f.FS.Create(name, c)
	return f.wrap(file, name, err)
}

func (f *failFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name, c, o...)
	return f.wrap(file, name, err)
}

func (f *failFile) Write(p []byte) (int, error) {
	if err := f.fs.fail("write", f.name); err != nil {
		return 0, err
	}
	return f.File.Write(p)
}

func (f *failFile) Sync() error     { return f.sync(f.File.Sync) }
func (f *failFile) SyncData() error { return f.sync(f.File.SyncData) }

func (f *failFile) sync(real func() error) error {
	if err := f.fs.fail("sync", f.name); err != nil {
		return err
	}
	return real()
}

var _ io.Writer = (*failFile)(nil)

// failCreate returns a file system that makes no file whose name contains part once cause is set.
//
// A store that has failed leaves Pebble open, and Pebble retries a failed flush without a pause. That would occupy a processor
// during all later tests, so after the end of this test such a flush blocks.
func failCreate(t *testing.T, part string) (fs vfs.FS, cause *atomic.Pointer[error]) {
	cause = new(atomic.Pointer[error])
	var ended atomic.Bool
	t.Cleanup(func() { ended.Store(true) })
	return &failFS{FS: vfs.NewMem(), fail: func(op, name string) error {
		if err := cause.Load(); err != nil && op == "create" && strings.Contains(name, part) {
			if ended.Load() {
				select {}
			}
			return *err
		}
		return nil
	}}, cause
}

// TestNoFiles: while no file can be made writes are refused, reads go on, and nothing that was acknowledged is lost. It passes.
func TestNoFiles(t *testing.T) {
	t.Parallel()
	for _, want := range []error{syscall.EMFILE, syscall.ENOSPC, syscall.EDQUOT} {
		t.Run(want.Error(), func(t *testing.T) {
			fs, cause := failCreate(t, "")
			told := make(chan error, 100)
			o := small(Options{FS: fs, SyncInterval: 5 * time.Millisecond, OnWritable: func(reason error) { told <- reason }})
			o.OnFatal = func(err error) { t.Errorf("fatal: %v", err) }
			s := mustOpen(t, "/d", o)
			put(t, s, 0, "x")
			cause.Store(&want)
			row, n := strings.Repeat("x", 32<<10), 1
			for ; ; n++ { // on into logs and tables that cannot be made
				c, err := s.Apply([]object.Write{{Key: enginetest.Key(n), Row: enginetest.Row(row)}})
				if err == nil {
					err = c.Wait()
				}
				if errors.Is(err, ErrNoFiles) && errors.Is(err, want) {
					break
				}
				if err != nil || n > 10_000 {
					t.Fatalf("row %d: %v", n, err)
				}
			}
			if err := <-told; !errors.Is(err, want) || !errors.Is(s.Writable(), want) {
				t.Errorf("told %v, writable %v", err, s.Writable())
			}
			if !has(t, s, n-1) {
				t.Error("reads do not go on")
			}
			seen := 0
			if err := s.Scan(enginetest.Key(0), enginetest.Key(n), func(_, _ []byte) bool { seen++; return true }); err != nil || seen != n {
				t.Errorf("a scan sees %d rows of %d: %v", seen, n, err)
			}
			v, seen := s.SnapshotSlot(enginetest.KeySlot), 0
			err := errors.Join(v.Scan(enginetest.Key(0), enginetest.Key(n), func(_, _ []byte) bool { seen++; return true }), v.Close())
			if err != nil || seen != n {
				t.Errorf("a snapshot sees %d of %d: %v", seen, n, err)
			}
			all := s.SnapshotAll(func() func() { return func() {} })
			cause.Store(nil)
			if err := <-told; err != nil { // by itself
				t.Errorf("told %v, want nil", err)
			}
			putWhenWritable(t, s, n)
			seen = 0
			if err := all.Scan(enginetest.Key(0), enginetest.Key(n+1), func(_, _ []byte) bool { seen++; return true }); err != nil || seen != n {
				t.Errorf("after the next write, a snapshot of all slots sees %d of %d: %v", seen, n, err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = mustOpen(t, "/d", o)
			for i := range n + 1 {
				if !has(t, s, i) {
					t.Fatalf("row %d of %d is gone", i, n)
				}
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// putWhenWritable writes a row. The store may refuse it at first, since an earlier try to create a file can report its failure late.
func putWhenWritable(t *testing.T, s *Store, n int) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		c, err := s.Apply([]object.Write{{Key: enginetest.Key(n), Row: enginetest.Row("again")}})
		if err == nil {
			err = c.Wait()
		}
		if err == nil {
			return
		}
		if !errors.Is(err, ErrNoFiles) || time.Now().After(end) {
			t.Fatalf("row %d: %v", n, err)
		}
	}
}

// TestLogCannotBeMade: a want that does not pass ends the store in order, with its cause. Pebble alone panics.
func TestLogCannotBeMade(t *testing.T) {
	fs, cause := failCreate(t, "")
	fatal := make(chan error, 1)
	s := mustOpen(t, "/d", small(Options{FS: fs, SyncInterval: time.Hour, OnFatal: func(err error) { fatal <- err }}))
	put(t, s, 1, "x")
	readOnly := error(syscall.EROFS)
	cause.Store(&readOnly)
	go func() {
		for range 3 { // the first may have its log ready
			_, _ = s.db.AsyncFlush()
		}
	}()
	if err := <-fatal; !errors.Is(err, syscall.EROFS) || !strings.Contains(err.Error(), ".log") {
		t.Errorf("OnFatal got %v", err)
	}
	if _, err := s.Apply([]object.Write{{Key: enginetest.Key(2), Row: enginetest.Row("x")}}); !errors.Is(err, ErrFatal) {
		t.Errorf("apply: %v", err)
	}
	if err := s.Close(); !errors.Is(err, ErrFatal) {
		t.Errorf("close: %v", err)
	}
}

// TestCloseWithoutFiles: a rotation that waits for a log does not hold the end of the store up.
func TestCloseWithoutFiles(t *testing.T) {
	fs, cause := failCreate(t, ".log")
	s := mustOpen(t, "/d", small(Options{FS: fs, SyncInterval: time.Hour}))
	put(t, s, 1, "x")
	full := error(syscall.EMFILE)
	cause.Store(&full)
	s.fs.RemoveSpare() // no log is ready
	flushed := make(chan error, 1)
	go func() {
		_, err := s.db.AsyncFlush()
		flushed <- err
	}()
	for s.fs.CanCreate() == nil {
		runtime.Gosched()
	}
	if err := s.Close(); !errors.Is(err, syscall.EMFILE) {
		t.Errorf("close: %v", err)
	}
	<-flushed
}

// TestOpenWithoutFiles: Open returns what stops it, where Pebble would end the process or wait for good.
func TestOpenWithoutFiles(t *testing.T) {
	t.Parallel()
	for _, part := range []string{"MANIFEST", "marker", ".log", "dbtmp", ".sst"} {
		fs, cause := failCreate(t, part)
		o := small(Options{FS: fs})
		s := mustOpen(t, "/d", o)
		put(t, s, 1, "x")
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		full := error(syscall.EMFILE)
		cause.Store(&full)
		if s, err := Open("/d", o); err == nil {
			t.Errorf("%s: opened", part)
			_ = s.Close()
		} else if !errors.Is(err, syscall.EMFILE) && !strings.Contains(err.Error(), syscall.EMFILE.Error()) {
			t.Errorf("%s: %v", part, err)
		}
	}
}

// TestUnsavedStateIsNotClean: where state could not be saved, the next start must not believe what was saved before.
func TestUnsavedStateIsNotClean(t *testing.T) {
	fs := vfs.NewMem()
	o := small(Options{FS: fs, DiskReserve: 64 << 20, SyncInterval: time.Hour})
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 500 << 20})
	s := mustOpen(t, "/d", o)
	if err := s.SaveState("counts", []byte("old")); err != nil {
		t.Fatal(err)
	}
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 20})
	s.disk.check()
	if err := s.SaveState("counts", []byte("new")); !errors.Is(err, ErrDiskFull) {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, "/d", o)
	if s.WasClean() {
		t.Error("the state that was saved before counts as that of the end")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
