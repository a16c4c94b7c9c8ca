//go:build blackbox && linux

package scale

import (
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/test/harness"
)

const scaleOutKeys = 20_000

// TestScaleOut runs GET and SET from cluster clients on 3, 6 and 12 nodes. Each node has the same share of a core, and as many clients.
// Without a cap, only the CPU time of the busiest node says how much a cluster could serve.
func TestScaleOut(t *testing.T) {
	if testing.Short() {
		t.Skip("make scale-out runs it")
	}
	for _, nodes := range []int{3, 6, 12} {
		t.Run(fmt.Sprint(nodes, "nodes"), func(t *testing.T) {
			c := startCluster(t, nodes, 100, "--memory.limit", "512mb")
			c.AwaitStable()
			o := load.DefaultOptions()
			o.Addrs, o.Topology, o.Keys = []string{c.Nodes[0].Clients}, load.Cluster, scaleOutKeys
			_, err := load.Fill(t.Context(), o, io.Discard)
			harness.Must(t, err)
			for _, n := range c.Nodes {
				if err := capCPU(t, n.PID(), harness.Float(t, "SHARE", 0.1, 0)); err != nil {
					t.Logf("%s has no cap: %v", n, err)
				}
			}
			o.Clients, o.Duration = nodes*harness.Number(t, "CLIENTS", 32, 0), time.Duration(harness.Number(t, "TURN", 10, 0))*time.Second
			o.ReadRatio = 1
			c.measureCapacity("GET", o)
			o.ReadRatio = 0
			c.measureCapacity("SET", o)
		})
	}
}

// measureCapacity prints the throughput of a load, and its CPU time for each command.
func (c *cluster) measureCapacity(command string, o load.Options) {
	used := make([]time.Duration, len(c.Nodes))
	for i, n := range c.Nodes {
		used[i] = -n.CPU()
	}
	report, err := load.Run(c.t.Context(), o, io.Discard)
	harness.Must(c.t, err)
	var all time.Duration
	for i, n := range c.Nodes {
		used[i] += n.CPU()
		all += used[i]
	}
	micros := func(d time.Duration) float64 { return float64(d.Microseconds()) / float64(report.All.Count) }
	c.t.Logf("%s: %.0f a second, p99 %v; CPU us a command: %.0f on all nodes, %.1f on the busiest node; cores a node: %.3f", command,
		report.Throughput, report.All.P99, micros(all), micros(slices.Max(used)), all.Seconds()/report.Elapsed.Seconds()/float64(len(used)))
	if report.Misses > 0 || report.ErrorCount() > 0 {
		c.t.Errorf("%s: %d keys were missing; errors: %v", command, report.Misses, report.Errors)
	}
}
