package engine

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
)

// hintedFS reports the hints that it gets, as far as its channels have room.
type hintedFS struct {
	vfs.FS
	t       *testing.T
	written chan int64
	evicted chan string
}

func (fs hintedFS) WriteBack(f vfs.File, n int64) {
	if info, err := f.Stat(); err != nil || n > info.Size() || n%logfs.WriteBackBytes != 0 {
		fs.t.Errorf("write-back of %d bytes reaches the end of the log: %v, %v", n, info, err)
	}
	select {
	case fs.written <- n:
	default:
	}
}

func (fs hintedFS) Evict(name string, _ int64) {
	if _, err := fs.Stat(name); err != nil {
		fs.t.Errorf("evicted after its removal: %v", err)
	}
	select {
	case fs.evicted <- name:
	default:
	}
}

// Under load a log goes to the disk before its sync, and out of the kernel's cache before its removal.
func TestLogsAreWrittenBackAndEvicted(t *testing.T) {
	t.Parallel()
	fs := hintedFS{vfs.NewMem(), t, make(chan int64, 1), make(chan string, 1)}
	o := small(Options{FS: fs, SyncInterval: 100 * time.Millisecond}) // a tick begins the eviction
	o.MemTableBytes = 8 * logfs.EvictBytes
	s := mustOpen(t, "data", o)
	row := enginetest.Row(string(make([]byte, 32<<10)))
	for i, end := 0, time.Now().Add(time.Minute); (len(fs.written) == 0 || len(fs.evicted) == 0) && time.Now().Before(end); i++ {
		mustApply(t, s, object.Write{Key: enginetest.Key(i % 2000), Row: row})
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if len(fs.written) == 0 || len(fs.evicted) == 0 {
		t.Fatalf("written back: %v, evicted: %v", len(fs.written) > 0, len(fs.evicted) > 0)
	}
	if name := <-fs.evicted; filepath.Ext(name) != ".log" {
		t.Errorf("%s is evicted, which is no log", name)
	}
}
