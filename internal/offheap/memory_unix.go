//go:build unix

package offheap

import "golang.org/x/sys/unix"

// Allocate returns zeroed memory outside of the collected heap; pages cost nothing until they are written.
func Allocate(n int) []byte {
	b, err := unix.Mmap(-1, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return make([]byte, n)
	}
	if n >= Page { // random reads miss the TLB less often in huge pages
		adviseHuge(b)
	}
	return b
}

// Release gives memory of Allocate back. Nothing may use it any more.
func Release(b []byte) {
	if len(b) > 0 {
		_ = unix.Munmap(b) // an error says that it was made by make: the collector's then
	}
}
