package sys

import "syscall"

// Slow makes a system call that waits, and lets other goroutines have the processor meanwhile. It repeats an interrupted call. REQUIRES:
// there are at most four arguments, and what they point to is pinned.
func Slow(trap uintptr, args ...uintptr) error {
	var a [4]uintptr
	copy(a[:], args)
	for {
		switch _, errno := slow(trap, a[0], a[1], a[2], a[3]); errno {
		case 0:
			return nil
		case syscall.EINTR:
		default:
			return errno
		}
	}
}
