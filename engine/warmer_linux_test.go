package engine

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/test/enginetest"
	"github.com/rondokv/rondo/test/testenv"
)

func evictTables(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".sst") {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// tmpfs refuses RWF_NOWAIT, as ZFS and FUSE do.
func TestFileSystemWithoutNowaitIsNotCold(t *testing.T) {
	const keys = 50
	dir, err := os.MkdirTemp("/dev/shm", "rondo")
	if err != nil {
		testenv.Missing(t, "a tmpfs at /dev/shm: "+err.Error())
	}
	defer os.RemoveAll(dir)
	s := mustOpen(t, dir, small(Options{}))
	defer s.Close()
	for i := range keys {
		put(t, s, i, strings.Repeat("x", 1000))
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	s.points.load(func() {}, nil)
	s.cache.Clear()
	w := Warmer{Store: s}
	for i := range keys {
		if i%2 == 0 && w.Fetch(enginetest.Key(i)) {
			t.Fatalf("row %d waits for the disk", i)
		}
		if !has(t, s, i) {
			t.Fatalf("row %d is missing", i)
		}
	}
	if s.points.FetchedBytes() == 0 {
		t.Fatal("no block was read")
	}
	if s.points.Cold() || w.Misses() > 0 {
		t.Errorf("cold: %v, with %d misses", s.points.Cold(), w.Misses())
	}
}

func TestWarmedRowsNeedNoDisk(t *testing.T) {
	const keys = 50
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{}))
	defer s.Close()
	for i := range keys {
		put(t, s, i, strings.Repeat("x", 1000))
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	s.points.load(func() {}, nil)
	w := Warmer{Store: s}
	missesAfter := func(prepare func(key []byte)) int64 {
		before := w.Misses()
		for i := range keys {
			s.cache.Clear()
			evictTables(t, dir)
			prepare(enginetest.Key(i))
			if s.Metrics().RowCache.Entries > 0 || !has(t, s, i) {
				t.Fatalf("row %d was cached without the lock, or is missing", i)
			}
		}
		return w.Misses() - before
	}
	cold := missesAfter(func([]byte) {})
	if cold == 0 {
		t.Skip("this file system cannot evict a file, or cannot say whether a read would wait")
	}
	if misses := missesAfter(func(key []byte) { w.Warm(key) }); misses > 0 || s.Metrics().Warmed == 0 {
		t.Errorf("%d misses with %d warmed rows, and %d without", misses, s.Metrics().Warmed, cold)
	}
	evictTables(t, dir)
	if w.Fetch(enginetest.Key(keys - 1)) {
		t.Error("a cached row waits for the disk")
	}
	before := s.Metrics().LockedMisses
	w.WatchScan(func() {
		if err := s.Scan(nil, nil, func(_, _ []byte) bool { return true }); err != nil {
			t.Error(err)
		}
	})
	if got := s.Metrics().LockedMisses - before; got != 1 {
		t.Errorf("a cold scan counts as %d misses", got)
	}
}
