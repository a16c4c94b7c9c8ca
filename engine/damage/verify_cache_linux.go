package damage

import "golang.org/x/sys/unix"

// DropCache evicts the table from the page cache, so that the disk is read.
func (t *Table) DropCache() {
	_ = unix.Fadvise(int(t.f.Fd()), 0, 0, unix.FADV_DONTNEED) // a hint: some file systems take none
}
