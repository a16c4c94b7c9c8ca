package logfs

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/pace"
)

// LogCategory is the category with which Pebble creates a log.
const LogCategory = "pebble-wal"

// Options are the parameters of an FS.
type Options struct {
	Base       vfs.FS
	Dir        string // Pebble's directory
	SyncWrites bool   // a log is synced when Pebble asks for it; otherwise only by FS.Sync
	LogSize    int64  // the disk space that Pebble reserves for a log
	Latch      *Latch
	// TableWorker returns the pacing for a table that Pebble begins to write.
	TableWorker func(vfs.DiskWriteCategory) pace.Worker
	// DiskFull is called when the disk has no space for a table. The write fails, and Pebble tries again later.
	DiskFull func()
	// MayCompact reports whether a compaction may write more bytes. After false it fails as on a full disk. nil: it always may.
	MayCompact func(bytes int64) bool
	// Closing ends the waits for a file that cannot be created, and Stopped ends the pauses after a full disk.
	Closing, Stopped <-chan struct{}
}

// FS is the file system that Pebble uses. Log files become walFiles. All other writable files become guardedFiles, which only watch for errors.
type FS struct {
	vfs.FS
	opts    Options
	latch   *Latch
	logs    *logSyncer
	names   logNames
	creator *creator
	kept    KeptLogs
	rows    vfs.File // Pebble's directory, held open so that syncing a log's name needs no file descriptor
	stats   syncStats

	checkpoints  sync.Map // directory -> *checkpoint
	tableBuffers sync.Pool
	failedTables atomic.Int32 // tables that could not be written while Pebble opens
}

type syncStats struct {
	syncs, nanos, maxNanos atomic.Int64
	walFiles, walBytes     atomic.Int64
}

func (s *syncStats) add(d time.Duration) {
	s.syncs.Add(1)
	s.nanos.Add(int64(d))
	for {
		old := s.maxNanos.Load()
		if int64(d) <= old || s.maxNanos.CompareAndSwap(old, int64(d)) {
			return
		}
	}
}

// Create implements vfs.FS.
func (fs *FS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if !fs.holds(name) {
		return fs.createOutside(name, c)
	}
	if c == LogCategory {
		return fs.createLog(name)
	}
	// Pebble tries again by itself for a table, but not for other files.
	f, err := fs.creator.file(name, c, !fs.names.open() && !isTable(name))
	if err != nil && isTable(name) {
		err = fs.tableFailed("create "+name, err)
	}
	if f, err = fs.wrap(f, name, c, err); err == nil && isTable(name) {
		f = newBufferedTable(f, fs.opts.TableWorker(c), &fs.tableBuffers)
	}
	return f, err
}

// holds reports whether name is in Pebble's directory. Files elsewhere belong to a copy of the store, which may fail without harm.
func (fs *FS) holds(name string) bool { return fs.PathDir(name) == fs.creator.dir }

// openTries is how often a table may fail while Pebble opens and flushes the rows of the log. Pebble itself would try for ever,
// without a message.
const openTries = 5

func (fs *FS) tableFailed(op string, err error) error {
	if fs.names.open() && fs.failedTables.Add(1) >= openTries {
		return fs.latch.Fail(op, err)
	}
	return err
}

// createLog makes a log. Pebble panics without one, except while it opens. So after a permanent failure the store is stopped, and
// Pebble gets a file that keeps nothing.
func (fs *FS) createLog(name string) (vfs.File, error) {
	opens := fs.names.open()
	f, err := fs.creator.log(name, !opens)
	if err != nil && !opens {
		_ = fs.latch.Fail("create "+name, err)
		f, err = lostFile()
	}
	return fs.wrap(f, name, LogCategory, err)
}

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

// OpenReadWrite implements vfs.FS.
func (fs *FS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, c, opts...)
	return fs.wrap(f, name, c, err)
}

// ReuseForWrite makes a new file instead of reusing an old log. So whatever follows the last whole record of a log belongs to
// this log, and damage can be told from leftovers. The cost is an fdatasync that also writes the file's length, once for each
// flush under Always.
func (fs *FS) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	_ = fs.Remove(oldname)
	return fs.Create(newname, c)
}

// OpenDir implements vfs.FS.
func (fs *FS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	if err != nil || name != fs.creator.dir {
		return f, err
	}
	return &guardedFile{File: f, fs: fs, name: name, dir: true}, nil
}

// Unwrap returns the file system below.
func (fs *FS) Unwrap() vfs.FS { return fs.FS }

func (fs *FS) wrap(f vfs.File, name string, c vfs.DiskWriteCategory, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	if c != LogCategory {
		return &guardedFile{File: f, fs: fs, name: name, compacts: c == "pebble-compaction" && fs.opts.MayCompact != nil}, nil
	}
	num, ok := LogNumber(fs.PathBase(name))
	if !ok {
		return nil, errors.Join(errors.New("engine: log file with a strange name: "+name), f.Close())
	}
	w := &walFile{File: f, fs: fs, num: num, name: name}
	fs.logs.add(w)
	fs.kept.Add(num)
	fs.stats.walFiles.Add(1)
	fs.names.logMade()
	return w, nil
}

// LogNumber returns the number of the log file called base.
func LogNumber(base string) (uint64, bool) {
	digits, ok := strings.CutSuffix(base, ".log")
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, err == nil
}

// guardedFile is any other file that Pebble writes.
type guardedFile struct {
	vfs.File
	fs   *FS
	name string
	dir  bool

	compacts bool // its writes need Options.MayCompact
}

func (g *guardedFile) Write(p []byte) (int, error) {
	refused := g.compacts && !g.fs.opts.MayCompact(int64(len(p)))
	if refused {
		return 0, g.failed("write", syscall.ENOSPC)
	}
	n, err := g.File.Write(p)
	if err != nil {
		return n, g.failed("write", err)
	}
	return n, nil
}

func (g *guardedFile) Sync() error {
	if g.dir && g.fs.names.spares(g) {
		return nil
	}
	if err := g.syncLogs(); err != nil {
		return err
	}
	if err := g.File.Sync(); err != nil {
		err = g.failed("sync", err)
		if g.dir && !g.fs.names.open() {
			select {} // Pebble would panic, and must not go on: the latch ends the process
		}
		return err
	}
	return nil
}

// syncLogs makes a table wait for the logs of its rows. Otherwise a loss of power could leave a row in a table and take an earlier one, which
// only the write buffer and the log had.
func (g *guardedFile) syncLogs() error {
	if !isTable(g.name) {
		return nil
	}
	return g.fs.logs.syncClosed()
}

func (g *guardedFile) SyncData() error {
	if err := g.syncLogs(); err != nil {
		return err
	}
	if err := g.File.SyncData(); err != nil {
		return g.failed("sync", err)
	}
	return nil
}

func (g *guardedFile) SyncTo(n int64) (bool, error) {
	full, err := g.File.SyncTo(n)
	if err != nil {
		return full, g.failed("sync", err)
	}
	return full, nil
}

// RetryPause is the pause before Pebble repeats a failed flush, which it would do at once.
const RetryPause = 200 * time.Millisecond

// failed stops the store, unless there was no room for a table. Tables are written again from memory or from other tables, and no
// acknowledged write depends on the attempt.
func (g *guardedFile) failed(op string, err error) error {
	if isTemporary(err) && isTable(g.name) {
		g.fs.opts.DiskFull()
		select {
		case <-time.After(RetryPause):
		case <-g.fs.opts.Stopped:
		}
		return g.fs.tableFailed(op+" "+g.name, err)
	}
	return g.fs.latch.Fail(op+" "+g.name, err)
}
