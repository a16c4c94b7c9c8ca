package dynamo

import (
	"testing"
	"unsafe"
)

// TestPartitionLines checks that the fields which every operation of a standalone node touches lie together: those of env in two lines of the
// cache, and those of the coordinator within the length of one.
func TestPartitionLines(t *testing.T) {
	var p Partition
	if end := unsafe.Offsetof(p.en) + unsafe.Offsetof(p.en.out) + unsafe.Offsetof(p.en.out.opts) + unsafe.Sizeof(p.en.out.opts); end > 2*64 {
		t.Errorf("the fields of env end at %d", end)
	}
	if end := unsafe.Offsetof(p.coord.ops) + unsafe.Offsetof(p.coord.ops.table) + unsafe.Sizeof(p.coord.ops.table); end > 64 {
		t.Errorf("the fields of the coordinator end at %d", end)
	}
}
