package engine

import (
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// keptLogs are logs that Pebble needs no longer, but the write buffer does. Pebble removes logs under the lock of all writes, and to remove a large
// file may take a tenth of a second, so logs are really removed later, by remove.
type keptLogs struct {
	mu    sync.Mutex
	since uint64             // under mu: logs from this number on are kept
	all   []uint64           // under mu: the logs from since on
	names map[uint64]keptLog // under mu: those that Pebble has removed
	gone  []keptLog          // under mu: those that nobody needs
	pins  int                // under mu: copies of the store in progress
}

type keptLog struct {
	name string
	size int64
}

// add notes that there is a log.
func (k *keptLogs) add(num uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.all = append(k.all, num)
}

// numbers returns the logs that are needed, by Pebble or by the write buffer.
func (k *keptLogs) numbers() []uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.all)
}

// drop takes a log that Pebble has removed.
func (k *keptLogs) drop(num uint64, l keptLog) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if num < k.since {
		k.gone = append(k.gone, l)
		return
	}
	if k.names == nil {
		k.names = make(map[uint64]keptLog)
	}
	k.names[num] = l
}

// count returns how many logs are kept that Pebble has removed, and their size.
func (k *keptLogs) count() (files, bytes int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, l := range k.names { //lint:sorted the order does not matter
		bytes += l.size
	}
	return int64(len(k.names)), bytes
}

// release lets go of the logs before a number: all their rows are in tables.
func (k *keptLogs) release(since uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.since = since
	k.all = slices.DeleteFunc(k.all, func(num uint64) bool { return num < since })
	for num, l := range k.names { //lint:sorted the order does not matter
		if num < since {
			k.gone = append(k.gone, l)
			delete(k.names, num)
		}
	}
}

// pin keeps every log on the disk until unpin is called, while the write buffer goes on releasing logs.
func (k *keptLogs) pin() (unpin func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.pins++
	return func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.pins--
	}
}

// remove removes the logs that nobody needs, unless they are pinned. An error leaves a file behind that the next start removes.
func (k *keptLogs) remove(fs vfs.FS) {
	k.mu.Lock()
	var gone []keptLog
	if k.pins == 0 {
		gone, k.gone = k.gone, nil
	}
	k.mu.Unlock()
	for _, l := range gone {
		_ = fs.Remove(l.name)
	}
}

// unneeded returns the logs that remove would remove.
func (k *keptLogs) unneeded() []keptLog {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.gone)
}

// Remove leaves the removal of a log to keptLogs.
func (fs *syncFS) Remove(name string) error {
	if num, ok := logNumber(fs.PathBase(name)); ok && fs.holds(name) {
		l := keptLog{name: name}
		if info, err := fs.Stat(name); err == nil {
			l.size = info.Size()
		}
		fs.kept.drop(num, l)
		return nil
	}
	return fs.FS.Remove(name)
}

// runRemove removes the logs that nobody needs.
func (s *Store) runRemove() {
	defer s.wg.Done()
	for {
		select {
		case <-s.stop:
			return
		case <-s.retired:
			s.evictLogs(s.fs.kept.unneeded())
			s.fs.kept.remove(s.fs.FS)
		}
	}
}
