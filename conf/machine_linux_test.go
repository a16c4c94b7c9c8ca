package conf

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSizeOfADiskWithLargeWrites(t *testing.T) {
	virtiofs := unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 100 << 30 / 4096}
	if got := sizeOf(&virtiofs); got != 100*gb {
		t.Errorf("a disk of 100gb counts as %s", FormatSize(got))
	}
}
