//go:build !linux || !(amd64 || arm64)

package logfs

import "github.com/cockroachdb/pebble/v2/vfs"

// OS returns the file system of the operating system.
func OS() vfs.FS { return vfs.Default }
