//go:build unix

package conf

import "golang.org/x/sys/unix"

func diskBytes(dir string) (int64, bool) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, false
	}
	return sizeOf(&st), true
}
