package engine

import (
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/object"
)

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
			cause.Store(nil)
			if err := <-told; err != nil { // by itself
				t.Errorf("told %v, want nil", err)
			}
			putWhenWritable(t, s, n)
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
