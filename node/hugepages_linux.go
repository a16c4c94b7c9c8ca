package node

import (
	"runtime/debug"
	"strings"
	"syscall"
	"unsafe"
)

const (
	heapReserve = 512 << 20
	hugePage    = 2 << 20
	adviseHuge  = 14 // MADV_HUGEPAGE, which package syscall does not name
)

// reserveHeap lets the kernel use huge pages for a part of the heap, on systems that give them only on request. A value of tens
// of megabytes is copied some ten times on its way through a ring, each time to new memory. Finding that memory in pages of 4 KiB
// takes most of the time. Go cannot interrupt such a copy, and a garbage collection that begins meanwhile halts all other
// goroutines.
//
// It reserves addresses, no memory: the heap gets a block to which nothing was written, and frees it at once.
//
// A small limit gets no huge pages. The kernel fills their released parts again, and the runtime cannot get that memory back.
func reserveHeap(limit int64) {
	if limit < 2*heapReserve {
		return
	}
	room := untouched(heapReserve)
	at := uintptr(unsafe.Pointer(unsafe.SliceData(room)))
	skip := int(-at % hugePage)
	if n := (len(room) - skip) &^ (hugePage - 1); n > 0 {
		_ = syscall.Madvise(room[skip:skip+n], adviseHuge) // without huge pages nothing is lost
	}
	room = nil
	debug.FreeOSMemory()
}

// untouched allocates n bytes without clearing them. make clears a whole block if its first page was used before, and so makes all of it resident.
func untouched(n int) []byte {
	var b strings.Builder
	b.Grow(n)
	b.WriteByte(0) // an empty string need not have an address
	return unsafe.Slice(unsafe.StringData(b.String()), n)
}
