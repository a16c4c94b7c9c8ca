package benchreport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/ycsb"
)

// fewest is how many requests have to be slower than a percentile for it to be shown.
const fewest = 5

// view is what the page's template asks for, beside the figures themselves.
type view struct {
	Figures
	Pictures string // directory, relative to the page
}

// pair is a figure of both servers.
func pair(format func(i int) string) string { return format(0) + ", " + format(1) }

func (v view) Machine() string { return v.YCSB.Machine }
func (v view) Redis() string   { return v.YCSB.Servers[0].Version }

// Rondo is its version, with the commit it was built from when that is known.
func (v view) Rondo() string {
	version := v.YCSB.Servers[1].Version
	if v.Commit != "" {
		version += " (commit " + v.Commit + ")"
	}
	return version
}

func (v view) Workloads() []ycsb.Workload { return ycsb.Workloads() }
func (v view) Fewest() int                { return fewest }
func (v view) Rate() string               { return number(v.YCSB.Options.Rate) }
func (v view) ScanRate() string           { return number(v.YCSB.Options.ScanRate) }
func (v view) OutageRate() string         { return number(v.Outage.Options.Rate) }

// Short reports whether the turns were too short for figures that mean much.
func (v view) Short() bool { return v.Time < shortForm }

func number(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

// ycsbRow is a line of a table of an open loop.
type ycsbRow struct {
	Workload, Choice, CPU, Ratio, P50, P99, P999 string
}

func (v view) YCSBRows() []ycsbRow   { return openRows(v.YCSB.Cells) }
func (v view) StringRows() []ycsbRow { return openRows(v.YCSB.Strings) }

func openRows(cells []bench.YCSBCell) (rows []ycsbRow) {
	for _, c := range cells {
		at := func(percentile float64) string {
			return pair(func(i int) string { return latency(c.Results[i], percentile) })
		}
		rows = append(rows, ycsbRow{
			Workload: c.Workload, Choice: string(c.Choice), Ratio: c.Results[1].CPURatio.String(),
			CPU: pair(func(i int) string { return figure(c.Results[i].Median.CPUPerOp) }),
			P50: at(50), P99: at(99), P999: at(99.9),
		})
	}
	return rows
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

// figure prints a number with about three significant places.
func figure(v float64) string {
	decimals := 2
	if v >= 100 {
		decimals = 0
	} else if v >= 10 {
		decimals = 1
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

// keepsUp is the share of the requests asked for that a server has to answer in time.
const keepsUp = 0.95

func (v view) Flaws() []string       { return v.flaws(v.YCSB.Cells) }
func (v view) StringFlaws() []string { return v.flaws(v.YCSB.Strings) }

// flaws are what went wrong in cells, in words.
func (v view) flaws(cells []bench.YCSBCell) (lines []string) {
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
				lines = append(lines, fmt.Sprintf("%s, workload %s, %s: %s.", v.YCSB.Servers[i].Name, c.Workload, c.Choice, strings.Join(parts, "; ")))
			}
		}
	}
	return lines
}

// span prints the least and the greatest of some ratios.
func span(ratios []float64) string {
	return fmt.Sprintf("%.1f to %.1f times", slices.Min(ratios), slices.Max(ratios))
}

func (v view) YCSBRange() string {
	var all []float64
	for _, c := range v.YCSB.Cells {
		all = append(all, c.Results[1].CPURatio.Median)
	}
	return span(all)
}

func (v view) CommandsRange() string {
	var all []float64
	for _, c := range v.Commands.Servers[1].Cells {
		all = append(all, c.CPURatio.Median)
	}
	return span(all)
}

// commandRow is a line of the table of commands, with what it took at each depth of the pipeline.
type commandRow struct {
	Name   string
	Depths []commandFigures
}

type commandFigures struct{ CPU, Ratio, Throughput string }

func (v view) CommandRows() (rows []commandRow) {
	servers := v.Commands.Servers
	for j, c := range servers[1].Cells {
		name := strings.ToUpper(string(c.Command))
		if len(rows) == 0 || rows[len(rows)-1].Name != name {
			rows = append(rows, commandRow{Name: name})
		}
		row := &rows[len(rows)-1]
		row.Depths = append(row.Depths, commandFigures{
			CPU:        pair(func(i int) string { return figure(servers[i].Cells[j].Median.CPUPerOp) }),
			Ratio:      c.CPURatio.String(),
			Throughput: pair(func(i int) string { return figure(servers[i].Cells[j].Median.Throughput / 1000) }),
		})
	}
	return rows
}

// Cores says who ran where.
func (v view) Cores() string {
	o := v.YCSB.Options
	if o.ServerCore < 0 || o.ClientCore < 0 {
		return "Servers and clients share all cores."
	}
	return fmt.Sprintf("The server runs on core %d and the client on core %d. The cluster and its client share all cores.", o.ServerCore, o.ClientCore)
}

func (v view) Failed() int64   { return v.Outage.Run.ErrorCount() }
func (v view) Requests() int64 { return v.Outage.Run.All.Count + v.Failed() }
func (v view) Slowest() string { return duration(v.Outage.Run.All.Max) }

// Kinds names the errors of the ring's clients, when there are any.
func (v view) Kinds() string {
	errs := v.Outage.Run.Errors
	if len(errs) == 0 {
		return ""
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(errs)) {
		parts = append(parts, fmt.Sprintf("%s %d", name, errs[name]))
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

func (v view) WorstP99() string {
	worst := slices.MaxFunc(v.Outage.Run.Seconds, func(a, b load.Second) int { return cmp.Compare(a.P99, b.P99) })
	return duration(worst.P99)
}

func (v view) LeastThroughput() string {
	least := slices.MinFunc(v.Outage.Run.Seconds, func(a, b load.Second) int { return cmp.Compare(a.Throughput, b.Throughput) })
	return strconv.FormatFloat(least.Throughput, 'f', 0, 64)
}

// duration prints ms, or s from one second on.
func duration(d time.Duration) string {
	if d >= time.Second {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return load.Millis(d) + " ms"
}
