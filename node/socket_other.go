//go:build !linux

package node

import "io/fs"

// presetMode does nothing, since only Linux keeps permissions for a socket without a file.
func presetMode(uintptr, fs.FileMode) {}
