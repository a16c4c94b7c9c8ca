//go:build !unix

package offheap

// Allocate returns zeroed memory, here of the collected heap.
func Allocate(n int) []byte { return make([]byte, n) }

// Release gives memory of Allocate back.
func Release([]byte) {}

func discard([]byte) {}
