//go:build cgo

package node

// blocksOutside: Pebble takes its block cache and memtables from C's allocator, where there is one.
const blocksOutside = true
