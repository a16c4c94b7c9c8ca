//go:build unix

package node

import "golang.org/x/sys/unix"

// openFiles returns how many files this process may have open. The Go runtime has already raised the limit as far as possible.
func openFiles() (limit uint64, known bool) {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		return 0, false
	}
	return uint64(r.Cur), true //nolint:unconvert // the types differ by system
}
