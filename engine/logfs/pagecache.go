package logfs

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The kernel takes 2 ms of a processor to sync a log of 20 MB, and as much to remove it. That happens several times a second under load, and
// requests on that processor wait meanwhile. So both are prepared in small steps.
const (
	// WriteBackBytes is the unit in which a log is written back.
	WriteBackBytes = 1 << 20

	// EvictBytes is the smallest step in which a log leaves the cache.
	EvictBytes     = 2 << 20
	mostEvictSteps = 16 // for all logs that are removed together, so that removal keeps up with any load
	evictPause     = 3 * time.Millisecond
)

// PageCache is a file system that takes hints about the kernel's cache. They make nothing durable.
type PageCache interface {
	// WriteBack begins to write the first n bytes of a file to the disk. The next sync reports a failure.
	WriteBack(f vfs.File, n int64)
	// Evict frees the pages of the first n bytes of a file.
	Evict(name string, n int64)
}

// WriteBack begins to write the log in use to the disk, unless an earlier one has yet to be synced. It leaves out the end, where a write
// could have to wait for the disk.
func (fs *FS) WriteBack() {
	l := fs.logs
	cache, ok := fs.FS.(PageCache)
	if !ok || !l.pass.TryLock() { // a pass may close the file
		return
	}
	defer l.pass.Unlock()
	if logs := l.open(); len(logs) == 1 {
		if n := logs[0].written.Load() / WriteBackBytes * WriteBackBytes; n > logs[0].synced.Load() {
			cache.WriteBack(logs[0].File, n)
		}
	}
}

// EvictUnneeded frees most cached pages of the logs that RemoveUnneeded would remove. It calls pause between the steps.
func (fs *FS) EvictUnneeded(pause func(time.Duration)) {
	logs := fs.kept.unneeded()
	cache, ok := fs.FS.(PageCache)
	if !ok {
		return
	}
	var size int64
	for _, l := range logs {
		size += l.size
	}
	step := max(EvictBytes, size/mostEvictSteps)
	for _, l := range logs {
		for n := step; n < l.size; n += step {
			cache.Evict(l.name, n)
			pause(evictPause)
		}
	}
}
