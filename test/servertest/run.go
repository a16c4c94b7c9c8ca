package servertest

import (
	"flag"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/internal/backoff"
)

// Main is the TestMain of each package that uses this one.
// It makes the collector run after about every 250 MB. A node takes megabytes, and its pools keep it alive for two collections after
// its test. With a high GOGC, the heap would grow with each collection, to many gigabytes.
func Main(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		ballast := make([]byte, 1<<30) // it is never touched, so it takes no memory. A memory limit would cost many page faults
		defer runtime.KeepAlive(ballast)
		debug.SetGCPercent(20)
	}
	m.Run()
}

// HangLimit ends a wait that only a fault makes so long.
const HangLimit = 5 * time.Minute

// RunVirtual runs a subtest inside synctest.Test, which allows no further subtests.
func RunVirtual(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// ThinnedOut reports whether the short form leaves out a case of a table. It keeps every other row, and other rows in the next column.
func ThinnedOut(row, column int) bool { return testing.Short() && (row+column)%2 == 1 }

// Eventually waits for a condition that another goroutine makes true.
func Eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(HangLimit)
	pauses := backoff.Doubling[time.Duration]{First: 10 * time.Microsecond, Longest: 10 * time.Millisecond}
	for pause := pauses.First; !ok(); pause = pauses.Next(pause) {
		if time.Now().After(deadline) {
			t.Fatalf("not in time: %s", what)
		}
		time.Sleep(pause) // polls; it orders nothing
	}
}

// StandaloneAndForwarded runs a test twice: with a client of a standalone node, and with a client of a node that forwards.
// primary is the node that runs the operations on keys with the tag.
func StandaloneAndForwarded(t *testing.T, test func(c *Client, primary *Server, tag string)) {
	RunVirtual(t, "standalone", func(t *testing.T) {
		r := NewServer(t)
		test(r.DialForward(), r, "{t}")
	})
	RunVirtual(t, "forwarded", func(t *testing.T) {
		w := NewCluster(t, 2, 1)
		test(w.Servers[0].DialForward(), w.Servers[1], w.TagAt(1))
	})
}
