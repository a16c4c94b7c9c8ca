package prefetch

import "unsafe"

// Line is the size of a cache line in bytes.
const Line = 64

// At prefetches n bytes from p on.
func At[T any](p *T, n int) { lines(unsafe.Pointer(p), n) }

// Of prefetches all of *p.
func Of[T any](p *T) { lines(unsafe.Pointer(p), int(unsafe.Sizeof(*p))) }

// Front prefetches the first element that a slice has room for.
func Front[T any](s []T) {
	if cap(s) > 0 {
		Of(unsafe.SliceData(s))
	}
}
