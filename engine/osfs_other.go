//go:build !linux || !(amd64 || arm64)

package engine

import "github.com/cockroachdb/pebble/v2/vfs"

func newOSFS() vfs.FS { return vfs.Default }
