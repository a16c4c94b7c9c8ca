package conf

import "golang.org/x/sys/unix"

// sizeOf returns the size of a file system. Linux counts blocks in Frsize. Bsize is the best size of a write, and far larger on virtiofs.
func sizeOf(st *unix.Statfs_t) int64 {
	return int64(st.Blocks) * int64(st.Frsize) //nolint:unconvert // the types differ by architecture
}
