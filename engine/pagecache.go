package engine

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The kernel takes 2 ms of a processor to sync a log of 20 MB, and as much to remove it. That happens several times a second under load, and
// requests on that processor wait meanwhile. So both are prepared in small steps.
const (
	writeBackBytes = 1 << 20

	evictBytes     = 2 << 20
	mostEvictSteps = 16 // for all logs that are removed together, so that removal keeps up with any load
	evictPause     = 3 * time.Millisecond
)

// pageCache is a file system that takes hints about the kernel's cache. They make nothing durable.
type pageCache interface {
	// writeBack begins to write the first n bytes of a file to the disk. The next sync reports a failure.
	writeBack(f vfs.File, n int64)
	// evict frees the pages of the first n bytes of a file.
	evict(name string, n int64)
}

// writeBack begins to write the log in use to the disk, unless an earlier one has yet to be synced. It leaves out the end, where a write
// could have to wait for the disk.
func (l *logSyncer) writeBack(fs vfs.FS) {
	cache, ok := fs.(pageCache)
	if !ok || !l.pass.TryLock() { // a pass may close the file
		return
	}
	defer l.pass.Unlock()
	if logs := l.open(); len(logs) == 1 {
		if n := logs[0].written.Load() / writeBackBytes * writeBackBytes; n > logs[0].synced.Load() {
			cache.writeBack(logs[0].File, n)
		}
	}
}

// evictLogs frees most cached pages of logs that are about to be removed.
func (s *Store) evictLogs(logs []keptLog) {
	cache, ok := s.opts.FS.(pageCache)
	if !ok {
		return
	}
	var size int64
	for _, l := range logs {
		size += l.size
	}
	step := max(evictBytes, size/mostEvictSteps)
	for _, l := range logs {
		for n := step; n < l.size; n += step {
			cache.evict(l.name, n)
			s.pause(evictPause)
		}
	}
}
