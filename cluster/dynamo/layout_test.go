package dynamo

import (
	"testing"
	"unsafe"
)

// TestPartitionLines checks that the fields which every operation of a standalone node touches lie together: those of env in two lines of the
// cache, and those of the dispatcher within the length of one.
func TestPartitionLines(t *testing.T) {
	var p Partition
	if end := unsafe.Offsetof(p.en) + unsafe.Offsetof(p.en.Out) + unsafe.Offsetof(p.en.Out.Opts) + unsafe.Sizeof(p.en.Out.Opts); end > 2*64 {
		t.Errorf("the fields of env end at %d", end)
	}
	if end := unsafe.Offsetof(p.dispatch.ops) + unsafe.Offsetof(p.dispatch.ops.All) + unsafe.Sizeof(p.dispatch.ops.All); end > 64 {
		t.Errorf("the fields of the dispatcher end at %d", end)
	}
}
