package sys

import (
	"runtime"
	"syscall"
)

// ReadsDisk runs f, and reports whether the kernel has read from a disk for it.
func ReadsDisk(f func()) bool {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_THREAD, &before)
	f()
	return err == nil && syscall.Getrusage(syscall.RUSAGE_THREAD, &after) == nil && after.Inblock > before.Inblock
}
