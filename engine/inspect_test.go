package engine

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/test/enginetest"
)

// crashFS keeps what two crashes would leave at every moment at which a name changes: of the machine, and of the process.
type crashFS struct {
	*vfs.MemFS
	mu   sync.Mutex // Pebble removes files in the background
	left []*vfs.MemFS
}

func (f *crashFS) crash() {
	f.mu.Lock()
	defer f.mu.Unlock()
	process := f.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 2))})
	for _, dir := range []string{"/d/rows", "/d/torn"} { // a clone still has the names that went since the last sync
		now, _ := f.List(dir) // none: the directory is not there yet
		then, _ := process.List(dir)
		for _, name := range then {
			if !slices.Contains(now, name) {
				_ = process.Remove(process.PathJoin(dir, name)) // it was just listed
			}
		}
	}
	f.left = append(f.left, f.CrashClone(vfs.CrashCloneCfg{}), process)
}

func (f *crashFS) Rename(from, to string) error {
	f.crash()
	defer f.crash()
	return f.MemFS.Rename(from, to)
}

func (f *crashFS) Remove(name string) error {
	f.crash()
	defer f.crash()
	return f.MemFS.Remove(name)
}

func (f *crashFS) Link(from, to string) error {
	defer f.crash()
	return f.MemFS.Link(from, to)
}

// shorten cuts the file to n bytes, durably.
func shorten(t *testing.T, fs vfs.FS, name string, n int64) {
	t.Helper()
	f, err := fs.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(io.LimitReader(f, n))
	if err != nil {
		t.Fatal(err)
	}
	to, err := fs.Create(name, logfs.LogCategory)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := to.Write(b); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{to.Sync(), to.Close(), f.Close(), disk.SyncDirIn(fs.OpenDir, fs.PathDir(name))} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestCutSurvivesCrash cuts a log of which the last record is torn, and crashes at every step: no row before that record is lost.
func TestCutSurvivesCrash(t *testing.T) {
	mem := vfs.NewCrashableMem()
	o := small(Options{FS: mem, SyncInterval: time.Hour, BootID: func() string { return "one" }})
	s := mustOpen(t, "/d", o)
	const rows = 20
	for i := range rows {
		put(t, s, i, "x")
	}
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	put(t, s, rows, "torn")
	log := layout.LogFile{Name: mem.PathJoin(s.rowsPath(), fmt.Sprintf("%06d.log", s.fs.CurrentLog()))}
	found := mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	closed, err := mem.Stat(log.Name)
	if err != nil {
		t.Fatal(err)
	}
	size := closed.Size() // with the end mark of the close, which the copy lacks
	info, err := found.Stat(log.Name)
	if err != nil || info.Size() >= size {
		t.Fatalf("log of %d bytes, %v", size, err)
	}
	shorten(t, found, log.Name, info.Size()-30)
	fs := &crashFS{MemFS: found}
	o.FS = fs
	s = mustOpen(t, "/d", o)
	if !s.Recovery().TornTail {
		t.Fatalf("nothing was cut: %+v", s.Recovery())
	}
	fs.mu.Lock()
	left := fs.left
	fs.mu.Unlock()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for i, clone := range left {
		o.FS = clone
		s, err := Open("/d", o)
		if err != nil {
			t.Fatalf("crash %d of %d: %v", i, len(left), err)
		}
		for n := range rows {
			if row, err := s.Get(nil, enginetest.Key(n)); row == nil || err != nil {
				t.Fatalf("crash %d of %d: row %d is gone: %v", i, len(left), n, err)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d crashes", len(left))
}

// TestNestedDirectorySurvivesPowerLoss: the names of all directories that were made are durable.
func TestNestedDirectorySurvivesPowerLoss(t *testing.T) {
	fs := vfs.NewCrashableMem()
	o := small(Options{FS: fs, Durability: Always})
	s := mustOpen(t, "/var/lib/rondo/data", o)
	put(t, s, 1, "x")
	o.FS = fs.CrashClone(vfs.CrashCloneCfg{})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, "/var/lib/rondo/data", o)
	if !has(t, s, 1) {
		t.Error("the row is gone")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestFlippedDeadLog damages a log that is still there though its rows are in tables: the store is whole and opens, and loses nothing.
func TestFlippedDeadLog(t *testing.T) {
	dir := t.TempDir()
	o := small(Options{})
	s := mustOpen(t, dir, o)
	defer s.Close()
	defer s.fs.Kept().Pin()()
	for i := range 4 {
		put(t, s, i, "in a table")
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	put(t, s, 4, "in the log")
	for _, accept := range []bool{false, true} {
		found := killed(t, dir)
		logs, err := filepath.Glob(filepath.Join(found, rowsDir, "*.log"))
		if err != nil || len(logs) < 2 {
			t.Fatalf("no dead log was kept: %v, %v", logs, err)
		}
		flip(t, logs[len(logs)-2], 20)
		o.AcceptDataLoss = accept
		left := mustOpen(t, found, o)
		for i := range 5 {
			if !has(t, left, i) {
				t.Errorf("row %d is gone", i)
			}
		}
		if r := left.Recovery(); r != (damage.Recovery{}) {
			t.Errorf("accept %v: %+v", accept, r)
		}
		if err := left.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRowsFormat: the format of the rows changes when somebody decides it, and a newer one is told from damage.
func TestRowsFormat(t *testing.T) {
	dir := t.TempDir()
	if err := mustOpen(t, dir, small(Options{})).Close(); err != nil {
		t.Fatal(err)
	}
	rows := filepath.Join(dir, rowsDir)
	if v, err := atomicfs.ReadMarker(vfs.Default, rows, "format-version"); v != "024" || err != nil {
		t.Fatalf("format %q, %v: older versions of Rondo cannot open it; if that is meant, say so in storage.md", v, err)
	}
	if err := os.WriteFile(filepath.Join(rows, "marker.format-version.000999.025"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var newer *damage.NewerFormatError
	if _, err := Open(dir, small(Options{})); !errors.As(err, &newer) || newer.Found != 25 || newer.Known != 24 {
		t.Fatalf("rows of a newer format: %v", err)
	}
}

// TestStoredFormats opens what builds of each format left when they were killed.
func TestStoredFormats(t *testing.T) {
	for _, c := range []struct {
		dir  string
		rows int
	}{
		{"format1", 26}, // 20 in tables, 6 in the log
		{"format2", 27}, // 17 in tables, 7 key rows and 3 elements in the log, where a range of 5 was removed, too
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", c.dir))); err != nil {
			t.Fatal(err)
		}
		for _, way := range []string{"killed", "after a clean stop"} {
			s := mustOpen(t, dir, small(Options{}))
			n := 0
			if err := s.Scan([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, func(_, _ []byte) bool { n++; return true }); err != nil {
				t.Fatal(err)
			}
			if r := s.Recovery(); n != c.rows || r != (damage.Recovery{}) {
				t.Errorf("%s, %s: %d of %d rows, %+v", c.dir, way, n, c.rows, r)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestReappearingLog: a log that was cut off, replayed and deleted comes back (its deletion was not synced) while a later
// log is in use. It must not be taken for damage.
func TestReappearingLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := small(Options{BootID: func() string { return "one" }})
	s := mustOpen(t, dir, o)
	defer s.Close()
	for i := range 19 {
		put(t, s, i, "x")
	}
	last := size(t, theFile(t, dir, "*.log")) // where the record of the last write begins
	put(t, s, 19, "x")
	found := killed(t, dir)
	log := theFile(t, found, "*.log")
	if err := os.Truncate(log, last+20); err != nil {
		t.Fatal(err)
	}
	second := mustOpen(t, found, o)
	defer second.Close()
	after, err := os.ReadFile(log)
	if err != nil {
		// Deleted already: what was there when Pebble opened is a prefix, kept as the log's end.
		whole, err := os.ReadFile(filepath.Join(found, damage.TornDir, filepath.Base(log)))
		if err != nil {
			t.Fatal(err)
		}
		after = whole[:second.Recovery().LogOffset]
	}
	put(t, second, 50, "y")
	if err := second.Sync(); err != nil {
		t.Fatal(err)
	}
	again := killed(t, found)
	if err := os.WriteFile(filepath.Join(again, rowsDir, filepath.Base(log)), after, 0o600); err != nil {
		t.Fatal(err)
	}
	third := mustOpen(t, again, o)
	defer third.Close()
	if !has(t, third, 18) || has(t, third, 19) || !has(t, third, 50) {
		t.Error("wrong rows")
	}
}
