package logfs

import (
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// KeptLogs are logs that Pebble needs no longer, but the write buffer does. Pebble removes logs under the lock of all writes, and to remove a large
// file may take a tenth of a second, so logs are really removed later, by remove.
type KeptLogs struct {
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

// Add notes that there is a log.
func (k *KeptLogs) Add(num uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.all = append(k.all, num)
}

// Numbers returns the logs that are needed, by Pebble or by the write buffer.
func (k *KeptLogs) Numbers() []uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.all)
}

// drop takes a log that Pebble has removed.
func (k *KeptLogs) drop(num uint64, l keptLog) {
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

// Count returns how many logs are kept that Pebble has removed, and their size.
func (k *KeptLogs) Count() (files, bytes int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, l := range k.names { //lint:sorted the order does not matter
		bytes += l.size
	}
	return int64(len(k.names)), bytes
}

// Release gives up the logs before a number: all their rows are in tables.
func (k *KeptLogs) Release(since uint64) {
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

// Pin keeps every log on the disk until unpin is called, while the write buffer goes on releasing logs.
func (k *KeptLogs) Pin() (unpin func()) {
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
func (k *KeptLogs) remove(fs vfs.FS) {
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
func (k *KeptLogs) unneeded() []keptLog {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.gone)
}

// Remove leaves the removal of a log to KeptLogs.
func (fs *FS) Remove(name string) error {
	if num, ok := LogNumber(fs.PathBase(name)); ok && fs.holds(name) {
		l := keptLog{name: name}
		if info, err := fs.Stat(name); err == nil {
			l.size = info.Size()
		}
		fs.kept.drop(num, l)
		return nil
	}
	return fs.FS.Remove(name)
}
