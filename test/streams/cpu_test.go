//go:build blackbox && linux

package streams

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/test/harness"
)

// exactCPU reads the CPU clock of a process, which is exact enough for one pipeline. Node.CPU counts in steps of 10 ms.
// The id of the clock is the one that clock_getcpuclockid(3) returns on Linux.
func exactCPU(pid int) time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &ts); err != nil {
		return 0 // the process has ended, which the next command shows
	}
	return time.Duration(ts.Nano())
}

func TestCPUBesideKvrocks(t *testing.T) {
	if os.Getenv("KVROCKS") == "" {
		t.Skip("a measurement: KVROCKS=/path/to/kvrocks make streams")
	}
	kvrocks := harness.StartKvrocks(t)
	theirs := client{t, harness.Dial(t, kvrocks.Addr), func() time.Duration { return exactCPU(kvrocks.PID()) }}
	_, ours := startNode(t)
	steps := append(cycle()[:3], step{"XRANGE, any place", (*stream).middle})
	compare(t, steps, side{theirs, newStream(theirs, "Kvrocks", shortEntries)}, side{ours, newStream(ours, "Rondo", shortEntries)})
}
