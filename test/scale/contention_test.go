//go:build blackbox && linux

package scale

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/test/harness"
)

// TestContention gives a node with one processor and one with two the same loads in turns, and names the waits of the second.
func TestContention(t *testing.T) {
	keys, rounds, span := harness.Number(t, "KEYS", 1_000_000, 4000), max(harness.Number(t, "ROUNDS", 8, 2), 1), turn(t, 1)
	nodes := [2]*node{start(t, "GOMAXPROCS=1"), start(t, "GOMAXPROCS=2")}
	for _, n := range nodes {
		n.grow(int64(keys))
	}
	t.Logf("%d keys, medians of %d rounds of %s; pairs are GOMAXPROCS 1 and 2, ratios 2 to 1 in the same round (least-most)", keys, rounds, span)
	t.Log("CPU includes the work put off; nothing is pinned, and the client takes its cores from the same machine")
	for _, c := range cells(bench.Set, bench.Get) {
		var ops, cpu, client pairs
		for round := range rounds {
			for _, i := range []int{round % 2, 1 - round%2} {
				s := nodes[i].run(bench.Burst{Cell: c, Span: span})
				ops[i], cpu[i], client[i] = append(ops[i], s.Throughput), append(cpu[i], s.CPUPerOp), append(client[i], s.ClientBusy)
			}
		}
		t.Logf("%-6s  ops/s %7.0f %7.0f  %s  CPU us %6.2f %6.2f  %s  client cores %.2f %.2f", c,
			median(ops[0]), median(ops[1]), ops.ratio(), median(cpu[0]), median(cpu[1]), cpu.ratio(), median(client[0]), median(client[1]))
	}
	nodes[1].waits(min(max(int(5*span.Seconds()), 1), 5))
	for _, n := range nodes {
		n.verify()
	}
}

// pairs is a figure of both nodes, by round.
type pairs [2][]float64

func (p pairs) ratio() string {
	var all []float64
	for round := range p[0] {
		all = append(all, p[1][round]/p[0][round])
	}
	return fmt.Sprintf("%.2fx (%.2f-%.2f)", median(all), slices.Min(all), slices.Max(all))
}

func median(v []float64) float64 {
	s := slices.Sorted(slices.Values(v))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// waits prints the five worst waits of both profiles under pipelined SETs.
func (n *node) waits(seconds int) {
	profiles := []struct{ name, by string }{{"mutex", "that released the lock"}, {"block", "that waited"}}
	n.underSets(func(func()) {
		var taking sync.WaitGroup
		for _, p := range profiles {
			taking.Go(func() {
				if _, err := n.Page(fmt.Sprintf("/debug/pprof/%s?seconds=%d", p.name, seconds)); err != nil {
					n.t.Error(err)
				}
			})
		}
		taking.Wait()
	})
	for _, p := range profiles {
		// The text form has all samples since the start, which are those of the seconds above.
		text, err := n.Page("/debug/pprof/" + p.name + "?debug=1")
		if err != nil {
			n.t.Fatal(err)
		}
		waits, err := worstWaits(string(text))
		if err != nil {
			n.t.Fatal(err)
		}
		if p.name == "block" && !strings.Contains(string(text), " @ ") { // the request itself waits
			n.t.Error("no wait was sampled")
		}
		if p.name == "mutex" && !strings.Contains(string(text), "sampling period=0\n") {
			n.t.Error("sampling goes on after the request")
		}
		n.t.Logf("%s profile of %d s of set/16, summed over goroutines, by the function %s", p.name, seconds, p.by)
		for _, w := range waits[:min(len(waits), 5)] {
			n.t.Logf("%12s %8d times  %s", w.total.Round(10*time.Microsecond), w.count, w.function)
		}
	}
}
