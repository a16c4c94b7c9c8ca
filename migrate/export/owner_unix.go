//go:build unix

package export

import (
	"io/fs"
	"os"
	"syscall"
)

// copyOwner gives a file the user and the group of another file.
func copyOwner(to *os.File, from fs.FileInfo) error {
	owner := from.Sys().(*syscall.Stat_t)
	return to.Chown(int(owner.Uid), int(owner.Gid))
}
