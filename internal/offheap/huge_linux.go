package offheap

import "golang.org/x/sys/unix"

func adviseHuge(b []byte) { _ = unix.Madvise(b, unix.MADV_HUGEPAGE) } // a wish, nothing depends on it

func discard(b []byte) { _ = unix.Madvise(b, unix.MADV_DONTNEED) } // otherwise the memory stays
