package prefetch

import "unsafe"

// Line is the size of a cache line in bytes.
const Line = 64

// At prefetches n bytes from p on.
func At[T any](p *T, n int) { lines(unsafe.Pointer(p), n) }
