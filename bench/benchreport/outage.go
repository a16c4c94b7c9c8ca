package benchreport

import (
	"fmt"
	"io"
	"math"
	"time"

	"github.com/rondokv/rondo/bench/chart"
	"github.com/rondokv/rondo/bench/load"
)

func (f Figures) outageBlock() Block {
	o, run := f.Outage.Options, f.Outage.Run
	var worst time.Duration
	for _, s := range run.Seconds {
		worst = max(worst, s.P99)
	}
	failed := fmt.Sprint(run.ErrorCount())
	if run.ErrorCount() > 0 {
		failed += " (" + load.ErrorList(run.Errors) + ")"
	}
	t := table{{"Requests", "Failed", "Slowest ms", "Worst second's p99 ms"}}
	t.add(fmt.Sprint(run.All.Count+run.ErrorCount()), failed, load.Millis(run.All.Max), load.Millis(worst))
	setup := fmt.Sprintf("%d nodes, %d keys, %.0f requests a second", o.Nodes, o.Keys, o.Rate)
	return Block{
		Name: string(NodeDeath), Title: "A node is killed and restarted", Draw: f.drawDeath,
		Text: heading{f.Day, f.Machine, "Rondo " + Version(f.Outage.Version, f.Commit), setup}.String() + t.String(),
	}
}

func (f Figures) drawDeath(w io.Writer, title string) error {
	var answered, failed, p50, p99, slowest []float64
	for _, s := range f.Outage.Run.Seconds {
		latency := func(d time.Duration) float64 {
			if s.Throughput == 0 {
				return math.NaN() // nothing was answered
			}
			return ms(d)
		}
		answered, failed = append(answered, s.Throughput), append(failed, float64(s.Errors))
		p50, p99, slowest = append(p50, latency(s.P50)), append(p99, latency(s.P99)), append(slowest, latency(s.Max))
	}
	o := f.Outage.Options
	return chart.OverTime(w, title, time.Second, []chart.Panel{
		{Title: "Throughput", Unit: "requests/s", Curves: []chart.Curve{{Name: "answered", Values: answered}, {Name: "failed", Values: failed}}},
		{Title: "Latency", Unit: "ms", Log: true, Curves: []chart.Curve{{Name: "p50", Values: p50}, {Name: "p99", Values: p99}, {Name: "slowest", Values: slowest}}},
	}, chart.Mark{At: o.Killed, Text: "killed"}, chart.Mark{At: o.Started, Text: "started again"})
}
