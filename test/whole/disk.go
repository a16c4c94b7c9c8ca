package whole

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const diskBytes = 100 << 30

var errFastDisks = errors.New("a slow disk needs the build tag slowdisk: use .ci/whole")

// disk holds a data directory.
type disk interface {
	// dir returns the setting dir.
	dir() string
	// fs returns engine.Options.FS for a process whose syncs pass a gate.
	fs(*syncGate) vfs.FS
	// clone returns a copy with a share of the blocks that were not synced. REQUIRES: all goroutines wait.
	clone(c *Cluster, keptPercent int) disk
}

func (c *Cluster) newDisk() disk {
	if c.options.Backups {
		return c.newDirectory()
	}
	return newMemory(vfs.NewCrashableMem())
}

// Repository returns the directory of the backups. REQUIRES: Options.Backups.
func (c *Cluster) Repository() string { return filepath.Join(c.dir, "repository") }

// directory is a real directory, which package backup needs.
type directory string

func (c *Cluster) newDirectory() directory {
	dir, err := os.MkdirTemp(c.dir, "disk")
	c.must(err)
	return directory(dir)
}

func (d directory) dir() string       { return string(d) }
func (directory) fs(*syncGate) vfs.FS { return nil }

func (d directory) clone(c *Cluster, _ int) disk {
	to := c.newDirectory()
	c.must(os.CopyFS(to.dir(), os.DirFS(d.dir())))
	return to
}

// memory is a file system in memory. A clone counts as synced, so a power cut soon after a kill takes less than it could.
type memory struct{ files *vfs.MemFS }

func newMemory(files *vfs.MemFS) memory {
	files.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: diskBytes - 1<<30, TotalBytes: diskBytes, UsedBytes: 1 << 30})
	return memory{files}
}

// dir returns a path that no real disk has, since a starting node looks there for a restored store.
func (memory) dir() string { return "/nonexistent/rondo" }

func (m memory) fs(g *syncGate) vfs.FS { return gatedFS{m.files, g} }

func (m memory) clone(c *Cluster, keptPercent int) disk {
	return newMemory(m.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: keptPercent, RNG: rand.New(rand.NewPCG(c.Rand.Uint64(), 0))}))
}

// syncGate delays the syncs of a process.
type syncGate struct {
	delay   time.Duration
	stalled atomic.Pointer[chan struct{}] // closed by resume
}

func (g *syncGate) stall() { g.stalled.CompareAndSwap(nil, new(make(chan struct{}))) }

func (g *syncGate) resume() {
	if stalled := g.stalled.Swap(nil); stalled != nil {
		close(*stalled)
	}
}

func (g *syncGate) pass() {
	if stalled := g.stalled.Load(); stalled != nil {
		<-*stalled
	}
	time.Sleep(g.delay)
}

type gatedFS struct {
	vfs.FS
	gate *syncGate
}

func (fs gatedFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.wrap(fs.FS.Create(name, c))
}

func (fs gatedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return fs.wrap(fs.FS.OpenReadWrite(name, c, o...))
}

func (fs gatedFS) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return gatedFile{f, fs.gate}, nil
}

type gatedFile struct {
	vfs.File
	gate *syncGate
}

func (f gatedFile) SyncData() error { return f.Sync() }

func (f gatedFile) Sync() error {
	f.gate.pass()
	return f.File.Sync()
}
