package node

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestGCPercent(t *testing.T) {
	for _, c := range []struct {
		live uint64
		want int
	}{{0, 400}, {10 << 20, 400}, {16 << 20, 400}, {32 << 20, 200}, {50 << 20, 125}, {64 << 20, 100}, {4 << 30, 100}} {
		if got := gcPercent(c.live, c.live); got != c.want {
			t.Errorf("%d MiB alive: %d %%, want %d", c.live>>20, got, c.want)
		}
	}
	if got := gcPercent(16<<20, 4<<20); got != 200 {
		t.Errorf("16 MiB alive, few with pointers: %d %%, want 200", got)
	}
}

// The pace changes after collections that find a large live heap, and again after ones that find a small one.
func TestPaceGC(t *testing.T) {
	before := debug.SetGCPercent(ordinaryGC)
	defer debug.SetGCPercent(before)
	paceGC()
	await := func(want int) {
		t.Helper()
		for range 1000 {
			runtime.GC()
			got := debug.SetGCPercent(ordinaryGC)
			debug.SetGCPercent(got)
			if got == want {
				return
			}
		}
		t.Fatalf("the pace never became %d %%", want)
	}
	held := make([]byte, 2*spareHeap)
	await(ordinaryGC)
	runtime.KeepAlive(held)
	held = nil
	await(relaxedGC)
}
