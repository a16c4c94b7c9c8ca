//go:build !cgo

package node

// blocksOutside: without C's allocator Pebble takes its block cache and memtables from the Go runtime.
const blocksOutside = false
