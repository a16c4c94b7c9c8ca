//go:build !linux || !(amd64 || arm64)

package logfs

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/internal/disk"
)

// Pinned is like OS, but reaches the files of dir through its handle.
func Pinned(dir *disk.Dir) vfs.FS { return pinnedFS{dir} }
