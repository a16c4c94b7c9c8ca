//go:build blackbox

package chaos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// gauge is the use of one resource by a node.
type gauge struct {
	name      string
	tolerance float64        // by this factor the median of the last quarter may exceed the median of the third quarter
	limit     float64        // a soft limit; 0: none
	read      func() float64 // 0 if the node did not answer
	samples   []float64
}

func gaugesOf(n *harness.Node, tier string) []*gauge {
	scaled := func(name string, unit float64) func() float64 {
		return func() float64 { return metric(n, name, "") / unit }
	}
	return []*gauge{
		{name: "MB resident", tolerance: 1.15, limit: enduranceMemory / 1e6, read: scaled("process_resident_memory_bytes", 1e6)},
		{name: "goroutines", tolerance: 1.1, read: scaled("rondo_goroutines", 1)},
		// Files and disk space rise and fall with compactions.
		{name: "open files", tolerance: 1.2, read: scaled("process_open_fds", 1)},
		{name: "MB on disk and in the tier", tolerance: 1.25, read: func() float64 {
			return (harness.DirBytes(n.Dir) + harness.DirBytes(tier)) / 1e6
		}},
	}
}

// watchUsage samples a node until ctx ends, and then checks that no gauge has grown in the second half or exceeded its limit.
// A run of a few minutes can fail by chance, because its quarters are shorter than a cycle of compactions.
func (s *scene) watchUsage(ctx context.Context, n *harness.Node, tier string) {
	const step, loggedEvery = 5 * time.Second, 6
	gauges, began := gaugesOf(n, tier), time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		line := fmt.Sprintf("%v: node %d", time.Since(began).Round(time.Second), n.Number)
		for _, g := range gauges {
			v := g.read()
			g.samples = append(g.samples, v)
			line += fmt.Sprintf(", %.0f %s", v, g.name)
		}
		if i%loggedEvery == 0 {
			s.t.Log(line)
		}
		time.Sleep(step)
	}
	for _, g := range gauges {
		count := len(g.samples)
		third, last := medianSample(g.samples[count/2:count*3/4]), medianSample(g.samples[count*3/4:])
		s.t.Logf("node %d: %.0f %s in the third quarter, %.0f in the last", n.Number, third, g.name, last)
		if last == 0 || last > third*g.tolerance {
			s.t.Errorf("FAILED: node %d, %s: want samples that grow by a factor of at most %v", n.Number, g.name, g.tolerance)
		}
		if g.limit > 0 {
			s.checkLimit(n, g)
		}
	}
}

// checkLimit allows one sample in twenty above the limit, by at most the eighth at which a node refuses large commands.
func (s *scene) checkLimit(n *harness.Node, g *gauge) {
	above, peak := 0, slices.Max(g.samples)
	for _, v := range g.samples {
		if v > g.limit {
			above++
		}
	}
	s.t.Logf("node %d: at most %.0f %s; %d of %d samples are above the limit of %.0f", n.Number, peak, g.name, above, len(g.samples), g.limit)
	if above > len(g.samples)/20 || peak > g.limit*9/8 {
		s.t.Errorf("FAILED: node %d, %s: want samples within the limit", n.Number, g.name)
	}
}

// medianSample ignores the samples that failed. It returns 0 if no sample is left.
func medianSample(samples []float64) float64 {
	sorted := slices.DeleteFunc(slices.Sorted(slices.Values(samples)), func(v float64) bool { return v == 0 })
	if len(sorted) == 0 {
		return 0
	}
	return sorted[len(sorted)/2]
}
