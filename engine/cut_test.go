package engine

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/internal/stdx/statefile"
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
	for _, err := range []error{to.Sync(), to.Close(), f.Close(), statefile.SyncDirIn(fs.OpenDir, fs.PathDir(name))} {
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
