//go:build blackbox && linux

package scale

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/proc"
	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	scaleOutKeys = 20_000
	// scaleOutMargin is how long the load runs before and after the measurement, which must not include the opening of connections.
	scaleOutMargin = 2 * time.Second
)

// TestScaleOut runs GET and SET from cluster clients on 3, 6 and 12 nodes. Each node has the same share of a core, and as many clients.
// Four separate clusters of three nodes show how much 12 nodes can serve on this machine at best.
// Without a cap, only the CPU time of the busiest node says how much a cluster could serve.
func TestScaleOut(t *testing.T) {
	if testing.Short() {
		t.Skip("make scale-out runs it")
	}
	for _, size := range []struct{ clusters, nodes int }{{1, 3}, {1, 6}, {1, 12}, {4, 3}} {
		t.Run(fmt.Sprintf("%dx%d", size.clusters, size.nodes), func(t *testing.T) {
			f := fleet{t: t}
			for range size.clusters {
				f.addCluster(size.nodes)
			}
			f.measure("GET", 1)
			f.measure("SET", 0)
		})
	}
}

// fleet is a set of capped clusters, each with its own load.
type fleet struct {
	t     *testing.T
	nodes []*harness.Node
	loads []load.Options
}

func (f *fleet) addCluster(nodes int) {
	c := startCluster(f.t, nodes, 100, "--memory.limit", "512mb")
	c.AwaitStable()
	o := load.DefaultOptions()
	o.Addrs, o.Topology, o.Keys = []string{c.Nodes[0].Clients}, load.Cluster, scaleOutKeys
	_, err := load.Fill(f.t.Context(), o, io.Discard)
	harness.Must(f.t, err)
	for _, n := range c.Nodes {
		if err := capCPU(f.t, n.PID(), harness.Float(f.t, "SHARE", 0.1, 0)); err != nil {
			f.t.Logf("%s has no cap: %v", n, err)
		}
	}
	o.Clients = nodes * harness.Number(f.t, "CLIENTS", 32, 0)
	f.nodes, f.loads = append(f.nodes, c.Nodes...), append(f.loads, o)
}

// measure prints the throughput of the loads, and the cost of each command.
func (f *fleet) measure(command string, readRatio float64) {
	turn := time.Duration(harness.Number(f.t, "TURN", 10, 0)) * time.Second
	var running sync.WaitGroup
	defer running.Wait()
	for _, o := range f.loads {
		o.ReadRatio, o.Duration = readRatio, turn+2*scaleOutMargin
		running.Go(func() {
			if report, err := load.Run(f.t.Context(), o, io.Discard); err != nil || report.Misses > 0 || report.ErrorCount() > 0 {
				f.t.Errorf("%s: %d keys were missing; errors: %v, %v", command, report.Misses, report.Errors, err)
			}
		})
	}
	<-time.After(scaleOutMargin)
	end, before := time.After(turn), f.count()
	<-end
	var rates counters
	var busiest float64
	for i, after := range f.count() {
		seconds := after.at.Sub(before[i].at).Seconds()
		micros := (after.micros - before[i].micros) / seconds
		rates.micros, busiest = rates.micros+micros, max(busiest, micros)
		rates.commands += (after.commands - before[i].commands) / seconds
		rates.messages += (after.messages - before[i].messages) / seconds
		rates.calls += (after.calls - before[i].calls) / seconds
	}
	n := rates.commands
	f.t.Logf("%s: %.0f a second; for each: %.0f us of CPU, %.1f us on the busiest node, %.1f messages, %.1f read and write calls",
		command, n, rates.micros/n, busiest/n, rates.messages/n, rates.calls/n)
}

// counters is the work that a node has done.
type counters struct {
	at                                time.Time
	commands, messages, calls, micros float64
}

// count asks all nodes at once, because a capped node answers slowly.
func (f *fleet) count() []counters {
	all := make([]counters, len(f.nodes))
	var asking sync.WaitGroup
	for i, n := range f.nodes {
		asking.Go(func() {
			messages, messagesErr := n.Metric("rondo_link_sent_messages_total", "")
			commands, commandsErr := n.Metric("rondo_operation_latency_seconds_count", "")
			calls, callsErr := proc.IOCalls(n.PID())
			if err := errors.Join(messagesErr, commandsErr, callsErr); err != nil {
				f.t.Error(err)
			}
			all[i] = counters{time.Now(), commands, messages, float64(calls), float64(n.CPU().Microseconds())}
		})
	}
	asking.Wait()
	return all
}
