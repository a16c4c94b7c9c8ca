//go:build unix

package tier

import (
	"os"
	"syscall"
)

// inode returns 0 on a file system in memory.
func inode(info os.FileInfo) uint64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Ino
	}
	return 0
}
