//go:build blackbox && linux

package scale

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/test/harness"
)

// TestGrowth measures a node at 1, 2, 5, 10 and 20 twentieths of its keys, and kills it at the first and the last of these.
func TestGrowth(t *testing.T) {
	keys, span := int64(harness.Number(t, "KEYS", 20_000_000, 4000)), turn(t, 2)
	stages := []int64{1, 2, 5, 10, 20}
	if testing.Short() {
		stages = []int64{1, 20}
	}
	n := start(t)
	t.Log("CPU includes the work put off; amplification is bytes written to files over bytes of the keys and values set")
	for i, twentieths := range stages {
		n.stage(keys*twentieths/20, span)
		if i == 0 || i == len(stages)-1 {
			n.restarts(harness.Number(t, "KILLS", 5, 1), 4*span)
		}
	}
}

// stage grows the node to so many keys and prints what it costs there.
func (n *node) stage(keys int64, span time.Duration) {
	key, value := n.probe.Entry(0)
	row := func(name string, writes bool, run func() bench.Sample) {
		before := n.written()
		s, amplification := run(), "-"
		if writes {
			amplification = fmt.Sprintf("%.1f", float64(n.written()-before)/float64(s.Operations)/float64(len(key)+len(value)))
		}
		n.t.Logf("%9d %-12s %7.2f %8.0f %7s %7d %8d %14s", keys, name, s.CPUPerOp, s.Throughput, load.Millis(s.Latency.P99),
			n.figure("status", "VmRSS")>>10, n.fileBytes("")>>20, amplification)
	}
	n.t.Logf("%9s %-12s %7s %8s %7s %7s %8s %14s", "keys", "cell", "CPU us", "ops/s", "p99 ms", "RSS MB", "disk MB", "amplification")
	row("load/16", true, func() bench.Sample { return n.grow(keys) })
	n.verify() // before SETs can make up for a key that was lost
	for _, c := range cells(bench.Set, bench.Get, bench.GetMiss) {
		row(c.String(), c.Command == bench.Set, func() bench.Sample { return n.run(bench.Burst{Cell: c, Span: span}) })
	}
	n.verify()
}

// restarts watches how large the logs get under load, then kills the node each time that they are near that again. When they
// are not within twice the time watched, it is killed as it is.
func (n *node) restarts(kills int, watch time.Duration) {
	var largest int64
	n.underSets(func(func()) { largest = n.watchLogs(math.MaxInt64, watch) })
	for i := range kills {
		// The load repeats the values that are there, so only a key of its own shows that the logs were replayed.
		mark := fmt.Sprint(n.keys, "/", i)
		n.underSets(func(ending func()) {
			c := harness.Dial(n.t, n.Clients)
			n.watchLogs(largest*8/10, watch)
			if got := c.Do("SET", "mark", mark); got != "+OK\r\n" {
				n.t.Fatalf("SET: %q", got)
			}
			n.watchLogs(largest*9/10, watch)
			ending()
			n.Kill()
		})
		logs, begin := n.fileBytes(".log"), time.Now()
		n.Start()
		if got := harness.Dial(n.t, n.Clients).Do("GET", "mark"); got != bulk(mark) {
			n.t.Fatalf("the write before kill -9 reads %q, want %q", got, mark)
		}
		n.t.Logf("%9d kill -9 with %d bytes of logs (largest seen before: %d): a GET is answered after %s ms", n.keys, logs, largest, load.Millis(time.Since(begin)))
		n.verify()
	}
	n.run(bench.Burst{Cell: pipelinedSets(), First: n.keys - 1}) // what the restarts put off is not the next stage's
}

// watchLogs waits until the logs have so many bytes or the time is over, and returns the most that they had.
func (n *node) watchLogs(enough int64, limit time.Duration) (most int64) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for begin := time.Now(); ; <-tick.C {
		if most = max(most, n.fileBytes(".log")); most >= enough || time.Since(begin) > limit {
			return most
		}
	}
}
