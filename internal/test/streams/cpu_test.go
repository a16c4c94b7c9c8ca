//go:build blackbox && linux

package streams

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/internal/test/harness"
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
	program := os.Getenv("KVROCKS")
	if program == "" {
		t.Skip("a measurement: KVROCKS=/path/to/kvrocks make streams")
	}
	theirs := startKvrocks(t, program)
	_, ours := startNode(t)
	steps := append(cycle()[:3], step{"XRANGE, any place", (*stream).middle})
	compare(t, steps, side{theirs, newStream(theirs, "Kvrocks", shortEntries)}, side{ours, newStream(ours, "Rondo", shortEntries)})
}

func startKvrocks(t *testing.T, program string) client {
	host := bench.NewHost(t.TempDir(), 0, bench.KvrocksServer("kvrocks", program))
	t.Cleanup(func() { _ = host.Kill() }) // TempDir reports files that cannot be removed
	if err := host.Launch(t.Context(), -1); err != nil {
		t.Fatal(err)
	}
	conn, err := harness.Connect(host.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return client{t, conn, func() time.Duration { return exactCPU(host.PID()) }}
}
