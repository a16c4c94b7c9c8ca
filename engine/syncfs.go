package engine

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/pace"
)

const walCategory = "pebble-wal"

// syncFS is the file system that Pebble uses. It implements Durability, and stops the store after a failed write or sync.
//
// Log files become walFiles. All other writable files become guardedFiles, which only watch for errors.
type syncFS struct {
	vfs.FS
	policy Durability
	latch  *latch
	logs   *logSyncer
	names  logNames
	making *making
	kept   keptLogs
	rows   vfs.File // Pebble's directory, held open so that syncing a log's name needs no file descriptor
	stats  *syncStats
	pacer  *pace.Pacer

	tableBuffers sync.Pool
	// failedTables counts the tables that could not be written while Pebble opens.
	failedTables atomic.Int32
	// noRoom is called when the disk has no room for a table. The write fails, and Pebble tries again later.
	noRoom func()
	// stop ends the pauses of writers that found no room.
	stop <-chan struct{}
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

func (fs *syncFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if !fs.holds(name) {
		return fs.FS.Create(name, c)
	}
	if c == walCategory {
		return fs.createLog(name)
	}
	// Pebble tries again by itself for a table, but not for other files.
	f, err := fs.making.file(name, c, !fs.names.open() && !isTable(name))
	if err != nil && isTable(name) {
		err = fs.tableFailed("create "+name, err)
	}
	if f, err = fs.wrap(f, name, c, err); err == nil && isTable(name) {
		f = newBufferedTable(f, fs.pacer.Worker(tableWeight(c)), &fs.tableBuffers)
	}
	return f, err
}

// holds reports whether name is in Pebble's directory. Files elsewhere belong to a copy of the store, which may fail without harm.
func (fs *syncFS) holds(name string) bool { return fs.PathDir(name) == fs.making.dir }

// openTries is how often a table may fail while Pebble opens and flushes the rows of the log. Pebble itself would try for ever,
// without a message.
const openTries = 5

func (fs *syncFS) tableFailed(op string, err error) error {
	if fs.names.open() && fs.failedTables.Add(1) >= openTries {
		return fs.latch.fail(op, err)
	}
	return err
}

// createLog makes a log. Pebble panics without one, except while it opens. So after a permanent failure the store is stopped, and
// Pebble gets a file that keeps nothing.
func (fs *syncFS) createLog(name string) (vfs.File, error) {
	opens := fs.names.open()
	f, err := fs.making.log(name, !opens)
	if err != nil && !opens {
		_ = fs.latch.fail("create "+name, err)
		f, err = lostFile()
	}
	return fs.wrap(f, name, walCategory, err)
}

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

func (fs *syncFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, c, opts...)
	return fs.wrap(f, name, c, err)
}

// ReuseForWrite makes a new file instead of reusing an old log. So whatever follows the last whole record of a log belongs to
// this log, and damage can be told from leftovers. The cost is an fdatasync that also writes the file's length, once for each
// flush under Always.
func (fs *syncFS) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	_ = fs.Remove(oldname)
	return fs.Create(newname, c)
}

func (fs *syncFS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	if err != nil || name != fs.making.dir {
		return f, err
	}
	return &guardedFile{File: f, fs: fs, name: name, dir: true}, nil
}

// Unwrap returns the file system below.
func (fs *syncFS) Unwrap() vfs.FS { return fs.FS }

func (fs *syncFS) wrap(f vfs.File, name string, c vfs.DiskWriteCategory, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	if c != walCategory {
		return &guardedFile{File: f, fs: fs, name: name}, nil
	}
	num, ok := logNumber(fs.PathBase(name))
	if !ok {
		return nil, errors.Join(errors.New("engine: log file with a strange name: "+name), f.Close())
	}
	w := &walFile{File: f, fs: fs, num: num, name: name}
	fs.logs.add(w)
	fs.kept.add(num)
	fs.stats.walFiles.Add(1)
	fs.names.logMade()
	return w, nil
}

func (fs *syncFS) logAge() logAge { return logAge{fs.stats.walFiles.Load(), fs.stats.walBytes.Load()} }

// logNumber returns the number of the log file called base.
func logNumber(base string) (uint64, bool) {
	digits, ok := strings.CutSuffix(base, ".log")
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, err == nil
}

// walFile is a log file. Write hands bytes to the kernel, so that they survive the death of the process. Sync under Always makes
// them survive a power failure. Under the other policies it returns at once, and the logSyncer syncs later.
//
// Once the store has failed, writes and syncs do nothing and return nil. No commit is acknowledged any more, since Wait checks
// the latch last. Pebble would panic under its commit lock if its log returned an error.
type walFile struct {
	vfs.File
	fs      *syncFS
	num     uint64
	name    string
	written atomic.Int64
	synced  atomic.Int64
	closing atomic.Bool

	syncing sync.Mutex // one sync at a time: the kernel reports a failure once, and a concurrent sync would succeed
	named   bool       // under syncing: its name is durable
}

func (w *walFile) Write(p []byte) (int, error) {
	if w.fs.latch.err() != nil {
		return len(p), nil
	}
	n, err := w.File.Write(p)
	if end := w.written.Add(int64(n)); end%writeBackBytes < int64(n) && w.fs.policy != Always {
		poke(w.fs.logs.grown)
	}
	w.fs.stats.walBytes.Add(int64(n))
	if err != nil {
		_ = w.fs.latch.fail("write "+w.name, err)
	}
	return len(p), nil
}

func (w *walFile) Sync() error { return w.SyncData() }

func (w *walFile) SyncData() error {
	if w.fs.policy == Always {
		_ = w.syncNow()
	}
	return nil
}

// SyncTo asks for early write-back, which the logSyncer does in the background.
func (w *walFile) SyncTo(int64) (bool, error) { return false, nil }

// Close leaves the file to the logSyncer, which syncs and closes it. Pebble rotates logs under its commit lock, where nothing
// should wait for the disk.
func (w *walFile) Close() error {
	w.closing.Store(true)
	poke(w.fs.logs.rotated)
	return nil
}

// syncNow syncs the disk under every policy. An error stops the store, and the sync is never repeated.
func (w *walFile) syncNow() error {
	w.syncing.Lock()
	defer w.syncing.Unlock()
	if err := w.fs.latch.err(); err != nil {
		return err
	}
	n := w.written.Load()
	if n == w.synced.Load() {
		return nil
	}
	start := time.Now()
	if !w.named {
		if err := w.fs.rows.Sync(); err != nil {
			return w.fs.latch.fail("sync name of "+w.name, err)
		}
		w.named = true
	}
	if err := w.File.SyncData(); err != nil {
		return w.fs.latch.fail("sync "+w.name, err)
	}
	w.fs.stats.add(time.Since(start))
	w.synced.Store(n)
	return nil
}

// guardedFile is any other file that Pebble writes.
type guardedFile struct {
	vfs.File
	fs   *syncFS
	name string
	dir  bool
}

func (g *guardedFile) Write(p []byte) (int, error) {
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
			select {} // Pebble would panic, and must not go on: as in pebbleLog.Fatalf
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

// noRoomPause is the pause before Pebble repeats a failed flush, which it would do at once.
const noRoomPause = 200 * time.Millisecond

// failed stops the store, unless there was no room for a table. Tables are written again from memory or from other tables, and no
// acknowledged write depends on the attempt.
func (g *guardedFile) failed(op string, err error) error {
	if passes(err) && isTable(g.name) {
		g.fs.noRoom()
		select {
		case <-time.After(noRoomPause):
		case <-g.fs.stop:
		}
		return g.fs.tableFailed(op+" "+g.name, err)
	}
	return g.fs.latch.fail(op+" "+g.name, err)
}

// logSyncer syncs log files in the background, and closes those that Pebble has closed. Logs are synced in the order of their
// numbers. So a prefix of what was written is on the disk, apart from pages that the kernel wrote by itself.
type logSyncer struct {
	rotated chan struct{} // capacity 1: requests a pass
	grown   chan struct{} // capacity 1: requests writeBack

	pass sync.Mutex // one pass at a time

	mu   sync.Mutex
	logs []*walFile // ascending numbers; the last is the one in use
	last logPosition
}

func newLogSyncer() *logSyncer {
	return &logSyncer{rotated: make(chan struct{}, 1), grown: make(chan struct{}, 1)}
}

func (l *logSyncer) add(w *walFile) {
	l.mu.Lock()
	l.logs = append(l.logs, w)
	l.mu.Unlock()
}

// open returns the logs that are not closed yet.
func (l *logSyncer) open() []*walFile {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.logs)
}

// sync makes all earlier writes durable, and returns the position up to which the log is synced.
func (l *logSyncer) sync() (logPosition, error) {
	l.pass.Lock()
	defer l.pass.Unlock()
	for _, w := range l.open() {
		closing := w.closing.Load() // before the sync: nothing is written after a close
		if err := w.syncNow(); err != nil {
			return logPosition{}, err
		}
		l.mu.Lock()
		l.last = logPosition{Num: w.num, Offset: uint64(w.synced.Load())}
		if closing {
			l.logs = l.logs[1:]
		}
		l.mu.Unlock()
		if closing {
			_ = w.File.Close() // synced, so an error loses nothing
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last, nil
}

// syncClosed makes the logs durable that Pebble has closed. Rows reach a table only after their log was closed.
func (l *logSyncer) syncClosed() error {
	for _, w := range l.open() {
		if !w.closing.Load() {
			continue
		}
		if err := w.syncNow(); err != nil {
			return err
		}
	}
	return nil
}

// number returns the number of the log in use.
func (l *logSyncer) number() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.logs) == 0 {
		return l.last.Num
	}
	return l.logs[len(l.logs)-1].num
}

// abandon closes what is open without syncing, after a failure.
func (l *logSyncer) abandon() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.logs {
		_ = w.File.Close()
	}
	l.logs = nil
}
