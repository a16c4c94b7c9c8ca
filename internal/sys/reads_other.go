//go:build !linux

package sys

// ReadsDisk runs f, and reports false: only Linux counts the reads of a thread.
func ReadsDisk(f func()) bool {
	f()
	return false
}
