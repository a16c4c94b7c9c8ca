//go:build blackbox && linux

package scale

import (
	"cmp"
	"errors"
	"io"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

const (
	scaleOutNodes = 12
	keysPerNode   = 2000
	// The load runs before and after a measurement, which must not include the opening and closing of connections.
	leadIn, leadOut = 2 * time.Second, time.Second / 2
)

// TestScaleOut compares the cost of a command on one cluster of 12 nodes with its cost on four clusters of three. Each node has equally
// many clients and keys. The two sides take turns, and each ratio compares adjacent turns, because the speed of a shared machine drifts.
func TestScaleOut(t *testing.T) {
	if testing.Short() {
		t.Skip("make scale-out runs it")
	}
	rounds, span := harness.Number(t, "ROUNDS", 7, 0), turn(t, 3)
	sides := [2]*fleet{startFleet(t, 3), startFleet(t, scaleOutNodes)}
	t.Logf("for each command, medians of %d rounds of %s: four clusters of 3, one cluster of 12, ratio within a round (least-most)", rounds, span)
	for _, command := range []struct {
		name      string
		readRatio float64
	}{{"GET", 1}, {"SET", 0}} {
		var micros, calls, messages pairs
		for round := range rounds {
			for _, side := range []int{round % 2, 1 - round%2} {
				used := sides[side].measure(command.readRatio, span)
				micros[side] = append(micros[side], used.micros/used.commands)
				calls[side] = append(calls[side], used.calls/used.commands)
				messages[side] = append(messages[side], used.messages/used.commands)
			}
		}
		report := func(figure string, p pairs) {
			t.Logf("%s %-20s %6.1f %6.1f  %s", command.name, figure, median(p[0]), median(p[1]), p.ratio())
		}
		report("CPU us", micros)
		report("read and write calls", calls)
		report("messages", messages)
	}
}

// fleet is a set of clusters, each with its own load.
type fleet struct {
	t     *testing.T
	nodes []*harness.Node
	loads []load.Options
}

// startFleet starts scaleOutNodes nodes in clusters of a size. Repair is off, because four clusters would repair four times as many partitions.
func startFleet(t *testing.T, size int) *fleet {
	f := &fleet{t: t}
	for range scaleOutNodes / size {
		c := startCluster(t, size, 100, "--memory.limit", "512mb", "--repair.interval", "off", "--operation-timeout", "10s",
			"--placement.peers", cmp.Or(os.Getenv("PEERS"), "4"))
		c.AwaitStable()
		o := load.DefaultOptions()
		o.Addrs, o.Topology, o.Keys = []string{c.Nodes[0].Clients}, load.Cluster, int64(size)*keysPerNode
		_, err := load.Fill(t.Context(), o, io.Discard)
		harness.Must(t, err)
		o.Clients = size * harness.Number(t, "CLIENTS", 32, 0)
		f.nodes, f.loads = append(f.nodes, c.Nodes...), append(f.loads, o)
	}
	return f
}

// measure runs the loads, and returns the work of all nodes during a span of time.
func (f *fleet) measure(readRatio float64, span time.Duration) (used counters) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, o := range f.loads {
		o.ReadRatio, o.Duration = readRatio, leadIn+span+leadOut
		running.Go(func() {
			report, err := load.Run(f.t.Context(), o, io.Discard)
			if err != nil || report.Misses > 0 || report.ErrorCount() > 0 {
				f.t.Errorf("%d keys were missing; errors: %v, %v", report.Misses, report.Errors, err)
			}
		})
	}
	<-time.After(leadIn)
	end, before := time.After(span), f.count()
	<-end
	for i, after := range f.count() {
		used.commands += after.commands - before[i].commands
		used.messages += after.messages - before[i].messages
		used.calls += after.calls - before[i].calls
		used.micros += after.micros - before[i].micros
	}
	if used.commands == 0 {
		f.t.Fatal("no command ran during the turn: raise TURN")
	}
	return used
}

// counters is the work that nodes have done.
type counters struct{ commands, messages, calls, micros float64 }

// count asks all nodes at once, because a busy node answers slowly.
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
			all[i] = counters{commands, messages, float64(calls), float64(n.CPU().Microseconds())}
		})
	}
	asking.Wait()
	return all
}
