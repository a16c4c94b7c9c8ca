//go:build !race

package sys

import (
	"syscall"
	"unsafe"
)

// The runtime promises to keep these two for callers like this one: go.dev/issue/67401.

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

// slow must not grow its stack while it has no processor.
//
//go:nosplit
//go:noinline
func slow(trap, a1, a2, a3, a4 uintptr) (uintptr, syscall.Errno) {
	entersyscallblock()
	n, _, errno := syscall.RawSyscall6(trap, a1, a2, a3, a4, 0, 0)
	exitsyscall()
	return n, errno
}

// Read is syscall.Read. REQUIRES: fd is non-blocking.
func Read(fd uintptr, b []byte) (int, error) {
	return transfer(syscall.SYS_READ, fd, b)
}

// Write is syscall.Write. REQUIRES: fd is non-blocking.
func Write(fd uintptr, b []byte) (int, error) {
	return transfer(syscall.SYS_WRITE, fd, b)
}

// longTransfer is the size above which a copy is worth the monitor's attention. The garbage collector cannot stop a call that it does not know of.
const longTransfer = 256 << 10

func transfer(trap, fd uintptr, b []byte) (int, error) {
	var n uintptr
	var errno syscall.Errno
	if len(b) > longTransfer {
		n, _, errno = syscall.Syscall(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	} else {
		n, _, errno = syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	}
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
