package offheap

import "unsafe"

// Page is the size of a huge page, and the unit in which memory is given back.
const Page = 2 << 20

// Discard gives the memory of all whole pages in b back to the system, where that is possible. b stays valid, with any content.
func Discard(b []byte) {
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % Page)
	if n := (len(b) - skip) / Page * Page; n > 0 {
		discard(b[skip : skip+n])
	}
}
