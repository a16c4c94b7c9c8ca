package benchreport

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/chart"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/ycsb"
)

// fewest is how many requests have to be slower than a percentile for it to be shown.
const fewest = 5

func (f Figures) ycsbBlock() Block {
	r := f.YCSB
	cells := slices.Concat(r.Cells, r.Strings)
	t := table{{"Workload", "Distribution", "Requests/s", "CPU us", "CPU ratio", "p50 ms", "p99 ms", "p99.9 ms"}}
	for _, c := range cells {
		at := func(percentile float64) string {
			return pair(func(i int) string { return latency(c.Results[i], percentile) })
		}
		cpu := pair(func(i int) string { return figure(c.Results[i].Median.CPUPerOp) })
		t.add(c.Workload, string(c.Choice), fmt.Sprint(c.Rate), cpu, c.Results[rondo].CPURatio.String(), at(50), at(99), at(99.9))
	}
	setup := fmt.Sprintf("YCSB on %d records and strings on %d keys, at a fixed rate; %d rounds", r.Options.Records, r.Options.Keys, r.Options.Rounds)
	return Block{
		Name: "latency", Title: "Latency at a fixed rate", Draw: f.drawLatency,
		Text: f.heading(r.Machine, func(i int) string { return r.Servers[i].Version }, setup) + t.String() + "\n" + f.flaws(cells),
	}
}

// latency prints a percentile in ms, or a dash when it stands for too few requests.
func latency(r bench.YCSBResult, percentile float64) string {
	i := slices.Index(bench.Percentiles(), percentile)
	if i >= shown(r) {
		return "-"
	}
	return load.Millis(r.Curve[i])
}

// shown is how many of the percentiles stand for enough requests.
func shown(r bench.YCSBResult) (n int) {
	for _, p := range bench.Percentiles() {
		if float64(r.Count)*(1-p/100) < fewest-0.5 { // half of one is the rounding of 1 - p/100
			break
		}
		n++
	}
	return n
}

// keepsUp is the share of the requests asked for that a server has to answer in time.
const keepsUp = 0.95

// flaws are what went wrong in cells, in words.
func (f Figures) flaws(cells []bench.YCSBCell) string {
	var lines []string
	for _, c := range cells {
		for i, r := range c.Results {
			var parts []string
			say := func(wrong bool, format string, args ...any) {
				if wrong {
					parts = append(parts, fmt.Sprintf(format, args...))
				}
			}
			var failed int64
			for n := range maps.Values(r.Errors) {
				failed += n
			}
			say(r.Median.Throughput < keepsUp*c.Rate, "it answered %.0f requests a second", r.Median.Throughput)
			say(failed > 0, "%d of %d requests failed", failed, r.Count+failed)
			say(r.Misses > 0, "%d records were not found", r.Misses)
			say(r.Unsent > 0, "%d requests were due and never sent", r.Unsent)
			if len(parts) > 0 {
				lines = append(lines, fmt.Sprintf("- %s, workload %s, %s: %s.\n", f.YCSB.Servers[i].Name, c.Workload, c.Choice, strings.Join(parts, "; ")))
			}
		}
	}
	if len(lines) == 0 {
		return "Both servers kept up.\n"
	}
	return strings.Join(lines, "")
}

// drawn reports whether a workload is in the picture of latencies: updates, reads, and scans stand for the others.
func drawn(c bench.YCSBCell) bool {
	return c.Choice == ycsb.Zipfian && strings.Contains("A C E", c.Workload)
}

func (f Figures) drawLatency(w io.Writer, title string) error {
	var panels []chart.Panel
	for _, c := range f.YCSB.Cells {
		if !drawn(c) {
			continue
		}
		p := chart.Panel{Title: fmt.Sprintf("%s (%s)", c.Workload, c.Does), Unit: "ms", Log: true}
		for i, r := range c.Results {
			curve := chart.Curve{Name: f.YCSB.Servers[i].Name}
			for _, d := range r.Curve[:shown(r)] {
				curve.Values = append(curve.Values, ms(d))
			}
			p.Curves = append(p.Curves, curve)
		}
		panels = append(panels, p)
	}
	return chart.Percentiles(w, title, bench.Percentiles(), panels)
}
