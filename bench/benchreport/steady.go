package benchreport

import (
	"fmt"
	"io"
	"math"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/chart"
	"github.com/rondokv/rondo/bench/load"
)

// targetP99 is the latency that Rondo aims for with more data than memory.
const targetP99 = 10 * time.Millisecond

// SteadyName returns the name of a run's block.
func SteadyName(run bench.SteadyRun) string { return "steady-" + string(run) }

// SteadyBlock shows the p99 against the rate. REQUIRES: the report has a system.
func SteadyBlock(r bench.SteadyReport, commit string) Block {
	var systems []system
	for _, s := range r.Systems {
		systems = append(systems, system{s.Name, s.Version})
	}
	head := heading{day: r.Date, machine: r.Machine, setup: r.Setup}.comparing(systems, commit, "Cells")
	t := table{{"Step", "Rate", "Replies/s", "p50 ms", "p99 ms", "CPU us", "Read KB", "Written KB", "Errors"}}
	for i, first := range r.Systems[0].Results {
		cells := steadyCells(first)
		for _, other := range r.Systems[1:] {
			for j, cell := range steadyCells(other.Results[i]) {
				if cell != notMeasured {
					cells[j] += ", " + cell
				}
			}
		}
		rate := "unlimited"
		if first.Rate > 0 {
			rate = fmt.Sprint(first.Rate)
		}
		t.add(append([]string{string(first.Step), rate}, cells...)...)
	}
	return Block{
		Name: SteadyName(r.Run), Text: head.String() + t.String(),
		Title: "Latency by rate, with more data than memory",
		Draw:  func(w io.Writer, title string) error { return drawSteady(w, title, r.Systems) },
	}
}

const notMeasured = "-"

func steadyCells(r bench.SteadyResult) []string {
	p50, p99 := load.Millis(r.Latency.P50), load.Millis(r.Latency.P99)
	if r.Step == bench.SteadyLoad {
		p50, p99 = notMeasured, notMeasured
	} else if r.Unsent > 0 {
		p99 = "over " + p99
	}
	return []string{
		fmt.Sprintf("%.0f", r.Throughput), p50, p99, figure(r.CPUPerOp),
		fmt.Sprintf("%.1f", r.ReadPerOp/1000), fmt.Sprintf("%.1f", r.WrittenPerOp/1000), fmt.Sprint(r.Errors),
	}
}

func drawSteady(w io.Writer, title string, systems []bench.SteadySystem) error {
	rates := chart.Sizes{Unit: "Commands a second"}
	for _, r := range systems[0].Results {
		if r.Step == bench.SteadyUniform {
			rates.Values = append(rates.Values, r.Rate)
		}
	}
	panel := func(title string, step bench.SteadyStep) chart.Panel {
		p := chart.Panel{Title: title, Unit: "p99, ms", Log: true, Target: ms(targetP99)}
		for _, s := range systems {
			p.Curves = append(p.Curves, steadyCurve(s, step))
		}
		return p
	}
	return chart.OverSizes(w, title, rates, []chart.Panel{panel("Uniform keys", bench.SteadyUniform), panel("Zipfian keys", bench.SteadyZipfian)})
}

// steadyCurve has a gap where over 1% of the replies were errors, because quick errors would look like a good p99.
func steadyCurve(s bench.SteadySystem, step bench.SteadyStep) chart.Curve {
	c := chart.Curve{Name: s.Name}
	for _, r := range s.Results {
		switch {
		case r.Step != step:
		case r.Errors > r.Operations/100:
			c.Values = append(c.Values, math.NaN())
		default:
			c.Values = append(c.Values, ms(r.Latency.P99))
		}
	}
	return c
}
