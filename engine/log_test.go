package engine

import (
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/test/enginetest"
	"github.com/rondokv/rondo/test/testseed"
)

// dirFS tells of every sync of a directory, and lets it wait.
type dirFS struct {
	vfs.FS
	mu    sync.Mutex
	syncs int
	hold  chan struct{} // nil: syncs do not wait
}

type dirFile struct {
	vfs.File
	fs *dirFS
}

func (f *dirFS) OpenDir(name string) (vfs.File, error) {
	d, err := f.FS.OpenDir(name)
	return dirFile{d, f}, err
}

func (f dirFile) Sync() error {
	f.fs.mu.Lock()
	f.fs.syncs++
	hold := f.fs.hold
	f.fs.mu.Unlock()
	if hold != nil {
		<-hold
	}
	return f.File.Sync()
}

func (f *dirFS) set(hold chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hold = hold
}

func (f *dirFS) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.syncs
}

// TestRotationWaitsForNoDirectory: while no directory can be synced a log is rotated and writes go on, but under Always, where they
// promise to survive the machine.
func TestRotationWaitsForNoDirectory(t *testing.T) {
	fs := &dirFS{FS: vfs.NewMem()}
	s := mustOpen(t, "data", small(Options{FS: fs, Durability: EverySec, SyncInterval: time.Hour}))
	hold := make(chan struct{})
	fs.set(hold)
	first, row := s.fs.CurrentLog(), make([]byte, 64<<10)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; s.fs.CurrentLog() < first+2; i++ { // the first memtables of a store are small
			put(t, s, i, string(row))
		}
	}()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Error("writes wait for the directory")
	}
	close(hold)
	<-done
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestTablesAreNamed: what Pebble is spared are the names of logs, not those of tables.
func TestTablesAreNamed(t *testing.T) {
	fs := &dirFS{FS: vfs.NewMem()}
	s := mustOpen(t, "data", small(Options{FS: fs, Durability: EverySec, SyncInterval: time.Hour}))
	put(t, s, 1, "v")
	if err := s.Sync(); err != nil { // names the log
		t.Fatal(err)
	}
	before := fs.count()
	if err := s.db.Flush(); err != nil {
		t.Fatal(err)
	}
	if fs.count() == before {
		t.Error("a table was made and its directory not synced")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestLogsSurvivePowerLoss: what was acknowledged under Always in the logs that followed the first is there after a power loss.
func TestLogsSurvivePowerLoss(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "data", small(Options{FS: fs, Durability: Always}))
	first, row := s.fs.CurrentLog(), make([]byte, 32<<10)
	for i := 0; ; i++ {
		put(t, s, i, string(row))
		if s.fs.CurrentLog() == first {
			continue
		}
		put(t, s, 1_000_000, "last")
		break
	}
	lost := fs.CrashClone(vfs.CrashCloneCfg{})
	again := mustOpen(t, "data", small(Options{FS: lost, Durability: Always}))
	if !has(t, again, 1_000_000) {
		t.Error("the write after the rotation is lost")
	}
	for _, s := range []*Store{s, again} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// stuckFS does not remove logs until it may.
type stuckFS struct {
	vfs.FS
	tried chan string
	may   chan struct{}
}

func (f *stuckFS) Remove(name string) error {
	if filepath.Ext(name) == ".log" {
		select {
		case f.tried <- name:
		default:
		}
		<-f.may
	}
	return f.FS.Remove(name)
}

// TestSlowRemovalOfLogs: writes go on while the disk takes its time to remove an old log.
func TestSlowRemovalOfLogs(t *testing.T) {
	t.Parallel()
	fs := &stuckFS{FS: vfs.Default, tried: make(chan string, 1), may: make(chan struct{})}
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{FS: fs, SyncInterval: 20 * time.Millisecond})) // a tick begins the removal
	write := func() { mustApply(t, s, object.Write{Key: []byte("x"), Row: make([]byte, 500<<10)}) }
	written := make(chan struct{})
	go func() {
		defer close(written)
		var removed string
		for removed == "" {
			write()
			select {
			case removed = <-fs.tried:
			default:
			}
		}
		for range testseed.Size(40, 20) { // several logs more
			write()
		}
	}()
	select {
	case <-written:
	case <-time.After(time.Minute):
		t.Error("writes wait for the removal of a log")
	}
	close(fs.may)
	<-written
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	logs, err := layout.ListLogs(fs, s.rowsPath())
	if needed := s.fs.Kept().Numbers(); err != nil || slices.ContainsFunc(logs, func(l layout.LogFile) bool { return !slices.Contains(needed, l.Num) }) {
		t.Errorf("the logs %v are left (%v), but only %v are needed", logs, err, needed)
	}
}

func TestFlushedLogsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, Options{DiskReserve: -1, SyncInterval: 10 * time.Millisecond})
	defer func() { noError(t, s.Close()) }()
	for n := range 3 {
		mustApply(t, s, object.Write{Key: dataKey(1, n), Row: enginetest.Row("v")})
		noError(t, s.Flush())
	}
	for end := time.Now().Add(time.Minute); ; <-time.After(10 * time.Millisecond) {
		logs, err := filepath.Glob(filepath.Join(dir, "*", "*.log"))
		noError(t, err)
		if len(logs) == 1 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the logs are %v, want one", logs)
		}
	}
}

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
