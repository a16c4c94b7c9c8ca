//go:build amd64 || arm64

package sys

import (
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ReadCached fills b from a file if the page cache has all the bytes, and reports whether it did. It does not wait for the disk.
//
// Some file systems, such as tmpfs, ZFS and FUSE, cannot say whether a read would wait. Their bytes count as cached, and are read by
// ReadSlow. Otherwise each read would look like a miss, even with all data in memory.
func ReadCached(fd uintptr, b []byte, offset int64) bool {
	into := unix.Iovec{Base: unsafe.SliceData(b), Len: uint64(len(b))}
	n, _, errno := syscall.RawSyscall6(unix.SYS_PREADV2, fd, uintptr(unsafe.Pointer(&into)), 1, uintptr(offset), 0, unix.RWF_NOWAIT)
	if errno != 0 && errno != unix.EAGAIN { // usually EOPNOTSUPP; an old kernel or a sandbox refuses the call with other errors
		return ReadSlow(fd, b, offset)
	}
	return errno == 0 && int(n) == len(b)
}

// ReadSlow is one pread that leaves its processor to other goroutines. It reports whether it has filled b.
func ReadSlow(fd uintptr, b []byte, offset int64) bool {
	var pin runtime.Pinner
	pin.Pin(unsafe.SliceData(b))
	defer pin.Unpin()
	n, errno := slow(unix.SYS_PREAD64, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), uintptr(offset))
	return errno == 0 && int(n) == len(b)
}
