//go:build amd64 || arm64

package logfs

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/sys"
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
