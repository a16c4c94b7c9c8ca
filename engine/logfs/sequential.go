package logfs

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// windowBytes is how much a sequentialTable reads at once. A compaction has one window for each sublevel.
const windowBytes = 32 << 10

// sequentialTable is a table that is read from front to back. Pebble reads block by block, which would cost one system call for each block.
type sequentialTable struct {
	vfs.File

	mu     sync.Mutex
	window []byte // the bytes from start on
	start  int64
	next   int64 // where the last read ended
}

// ReadAt fails only if the requested bytes are unreadable, so that a bad sector is not blamed on the blocks before it.
func (t *sequentialTable) ReadAt(p []byte, offset int64) (int, error) {
	copied := len(p) <= windowBytes/4 && t.readWindow(p, offset)
	if copied {
		return len(p), nil
	}
	return t.File.ReadAt(p, offset)
}

// readWindow reports whether it has filled p. Only a read that follows the last one moves the window.
func (t *sequentialTable) readWindow(p []byte, offset int64) bool {
	if !t.mu.TryLock() { // concurrent readers are not sequential
		return false
	}
	defer t.mu.Unlock()
	end := offset + int64(len(p))
	if offset == t.next && !t.coversLocked(offset, end) {
		if t.window == nil {
			t.window = make([]byte, windowBytes)
		}
		n, _ := t.File.ReadAt(t.window[:windowBytes], offset) // the read of the failed bytes returns the error
		t.window, t.start = t.window[:n], offset
	}
	t.next = end
	if !t.coversLocked(offset, end) {
		return false
	}
	copy(p, t.window[offset-t.start:])
	return true
}

func (t *sequentialTable) coversLocked(offset, end int64) bool {
	return offset >= t.start && end <= t.start+int64(len(t.window))
}
