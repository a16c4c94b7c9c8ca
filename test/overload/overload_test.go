//go:build blackbox && linux

package overload

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func rounds(t *testing.T) int { return harness.Number(t, "ROUNDS", 5, 1) }

func TestFlood(t *testing.T) {
	for _, c := range []struct {
		name     string
		clients  int
		steps    int // of each client in a round
		workload workload
		queues   bool // no machine runs so many commands at once, so the nodes must report a wait
	}{
		{name: "incr", clients: 500, steps: 1, workload: newIncrements(50, incr), queues: true},
		{name: "set", clients: 500, steps: 1, workload: newOverwrites(50, 100)},
		{name: "multi", clients: 500, steps: 1, workload: newIncrements(5, multi)},
		{name: "hot-script", clients: 500, steps: 1, workload: newIncrements(5, hotScript)},
		{name: "single-commands", clients: 2000, steps: 5, workload: newIncrements(1, incr)},
		{name: "large-values", clients: 150, steps: 1, workload: newOverwrites(1, 900_000)},
	} {
		t.Run(c.name, func(t *testing.T) {
			tr := startTrial(t)
			tr.flood(c.clients, c.workload)
			tr.await(c.steps * rounds(t))
			tr.finish(c.workload)
			if c.queues && (!tr.waitInInfo.Load() || !tr.waitInStats.Load()) {
				t.Errorf("a wait for admission showed in INFO: %t, in /admin/stats: %t", tr.waitInInfo.Load(), tr.waitInStats.Load())
			}
		})
	}
}

func TestRedisBenchmark(t *testing.T) {
	program := harness.Tool(t, "redis-benchmark")
	tests := []string{"SET", "INCR", "LPUSH"}
	for _, port := range []string{"forwarding", "cluster"} {
		t.Run(port, func(t *testing.T) {
			tr := startTrial(t)
			addr, args := tr.ring.Nodes[0].Forward, []string{"-c", "500", "-P", "50", "-r", "100000", "--csv"}
			if port == "cluster" {
				addr, args = tr.ring.Nodes[0].Clients, append(args, "--cluster")
			}
			host, number := harness.HostPort(t, addr)
			args = append(args, "-h", host, "-p", strconv.Itoa(number), "-t", strings.Join(tests, ","), "-n", strconv.Itoa(500*50*(1+rounds(t))))
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
			defer cancel()
			out, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
			t.Logf("%.2000s", out)
			if err != nil || strings.Contains(string(out), "Error") {
				t.Errorf("redis-benchmark has met an error; its exit: %v", err)
			}
			for _, name := range tests {
				if !strings.Contains(string(out), strconv.Quote(name)+",") {
					t.Errorf("redis-benchmark has no result for %s", name)
				}
			}
			tr.finish()
		})
	}
}

// The clients of the killed node move to the other two nodes, which then get the whole flood.
func TestKillUnderFlood(t *testing.T) {
	tr := startTrial(t)
	counters, values := newIncrements(50, incr), newOverwrites(50, 100)
	tr.flood(250, counters)
	tr.flood(250, values)
	tr.await(1)
	tr.kill(tr.ring.Nodes[2])
	tr.await(1 + rounds(t)) // the first step began before the kill
	tr.finish(counters, values)
}
