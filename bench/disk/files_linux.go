package disk

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

func dropPages(f *os.File) error { return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

// freeSpace returns the bytes that a user without privileges can write below dir.
func freeSpace(dir string) (int64, error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return 0, fmt.Errorf("free disk space of %s: %w", dir, err)
	}
	return int64(fs.Bavail * uint64(fs.Frsize)), nil
}
