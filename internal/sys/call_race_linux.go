//go:build race

package sys

import "syscall"

func slow(trap, a1, a2, a3, a4 uintptr) (uintptr, syscall.Errno) {
	n, _, errno := syscall.Syscall6(trap, a1, a2, a3, a4, 0, 0)
	return n, errno
}

// Read is syscall.Read.
func Read(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }

// Write is syscall.Write.
func Write(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
