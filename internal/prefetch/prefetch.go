package prefetch

import "unsafe"

// Line is the size of a cache line in bytes.
const Line = 64

// At prefetches n bytes from p on.
func At[T any](p *T, n int) { lines(unsafe.Pointer(p), n) }

// Of prefetches all of *p, unless p is nil.
func Of[T any](p *T) {
	if p != nil {
		lines(unsafe.Pointer(p), int(unsafe.Sizeof(*p)))
	}
}

// Few returns as many of the first elements as are worth prefetching. The processor waits when too many prefetches are under way.
func Few[T any](s []T) []T { return s[:min(len(s), 4)] }

// Each prefetches the targets of a Few pointers.
func Each[T any](s []*T) {
	for _, p := range Few(s) {
		Of(p)
	}
}

// Front prefetches the first element that a slice has room for.
func Front[T any](s []T) {
	if cap(s) > 0 {
		Of(unsafe.SliceData(s))
	}
}
