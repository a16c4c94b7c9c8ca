package proc

import (
	"os"
	"runtime"
	"testing"
	"time"
)

func TestProcessCPUOfSelf(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	before, err := CPU(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	own := OwnCPU()
	const burn = 50 * time.Millisecond
	for OwnCPU()-own < burn {
		runtime.Gosched()
	}
	after, err := CPU(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	// Other tests may burn more at the same time; never less.
	if used := after.Sub(before).Total; used < burn-2*clockTick || used > 100*burn {
		t.Errorf("burnt %v, measured %v", burn, used)
	}
	if rss, err := RSS(os.Getpid()); err != nil || rss < 1<<20 {
		t.Errorf("RSS %d, %v", rss, err)
	}
}
