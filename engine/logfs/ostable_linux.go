//go:build amd64 || arm64

package logfs

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/internal/sys"
)

// osTable is a table that is open for reading.
type osTable struct {
	vfs.File
	fd uintptr
}

// ReadCached fills p if the kernel has all the bytes in its page cache, and reports whether it did.
func (t *osTable) ReadCached(p []byte, offset int64) bool {
	defer runtime.KeepAlive(t)
	return sys.ReadCached(t.fd, p, offset)
}

// longRead is the size above which a copy from the page cache takes too long to hide it from Go's scheduler.
const longRead = 256 << 10

// ReadAt does not keep its processor while it waits for the disk.
func (t *osTable) ReadAt(p []byte, offset int64) (int, error) {
	defer runtime.KeepAlive(t)
	filled := len(p) <= longRead && sys.ReadCached(t.fd, p, offset) || sys.ReadSlow(t.fd, p, offset)
	if filled {
		return len(p), nil
	}
	return t.File.ReadAt(p, offset) // for the error
}
