package cluster

import (
	"testing"
	"unsafe"
)

// TestPartitionLines checks that the fields of a partition which every operation uses are in one cache line.
func TestPartitionLines(t *testing.T) {
	const line = 64
	var p partition
	if size := unsafe.Sizeof(p); size%line != 0 {
		t.Errorf("a partition takes %d bytes: pad it to whole lines", size)
	}
	if end := unsafe.Offsetof(p.aside) + unsafe.Sizeof(p.aside); end > line {
		t.Errorf("what every operation touches ends at %d, past the first line", end)
	}
}
