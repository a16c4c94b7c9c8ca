package node

import (
	"bytes"
	"os"
	"runtime"
	"syscall"
	"testing"
	"unsafe"
)

func TestReservedHeapTakesNoMemory(t *testing.T) {
	runtime.KeepAlive(bytes.Repeat([]byte{1}, 16<<20))
	runtime.GC() // the heap now ends with used pages
	block := untouched(heapReserve)
	size := os.Getpagesize()
	block = block[-uintptr(unsafe.Pointer(&block[0]))%uintptr(size):]
	pages := make([]byte, len(block)/size+1)
	_, _, errno := syscall.Syscall(syscall.SYS_MINCORE, uintptr(unsafe.Pointer(&block[0])), uintptr(len(block)), uintptr(unsafe.Pointer(&pages[0])))
	if resident := bytes.Count(pages, []byte{1}); errno != 0 || resident > len(pages)*9/10 {
		t.Errorf("%d of %d pages are resident: %v", resident, len(pages), errno)
	}
}
