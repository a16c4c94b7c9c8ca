package disk

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
)

// column is a column of a table with one row for each result.
type column struct {
	title string
	text  func(Result) string
}

// medians is a column with the median of a figure for each server.
func medians(title string, format func(float64) string, f figure) column {
	return column{title, func(r Result) string {
		var each []string
		for i := range r.Samples {
			each = append(each, format(bench.Quartiles(r.rounds(i, f)).Median))
		}
		return strings.Join(each, ", ")
	}}
}

func whole(v float64) string     { return fmt.Sprintf("%.0f", v) }
func tenths(v float64) string    { return fmt.Sprintf("%.1f", v) }
func megabytes(v float64) string { return whole(v / mb) }
func millis(v float64) string    { return load.Millis(time.Duration(v)) }

// valueText is the size of a value, such as 100 B or 10 KB.
func valueText(size int) string {
	if size%1024 == 0 {
		return fmt.Sprintf("%d KB", size/1024)
	}
	return fmt.Sprintf("%d B", size)
}

// title names a cell within its data set.
func (c Cell) title() string {
	switch c.Command {
	case Load:
		return "load"
	case Mix:
		return fmt.Sprintf("SET and GET, %d a second", c.Rate)
	}
	return fmt.Sprintf("%s P=%d", strings.ToUpper(string(c.Command)), c.Pipeline)
}

// hasSizes reports whether the run may have several data sets.
func (r Report) hasSizes() bool { return r.Run == Matrix || r.Run == Compressible }

// sizes says what each multiple stands for.
func (r Report) sizes() string {
	var each []string
	for _, c := range r.Results {
		each = append(each, fmt.Sprintf("%d MB at %dx", int64(c.Multiple)*r.Memory/mb, c.Multiple))
	}
	return strings.Join(slices.Compact(each), " and ")
}

// labels are the columns that tell the rows apart.
func (r Report) labels() []column {
	cell := column{"Cell", Result.title}
	if !r.hasSizes() {
		return []column{cell}
	}
	return []column{
		{"Data", func(c Result) string { return fmt.Sprintf("%dx", c.Multiple) }},
		{"Value", func(c Result) string { return valueText(c.ValueSize) }},
		{"Keys", func(c Result) string {
			if c.Command == Load {
				return fmt.Sprint(c.Keys)
			}
			return string(c.Distribution)
		}},
		cell,
	}
}

// figures are the columns of the main table.
func (r Report) figures() []column {
	all := []column{medians("CPU us", tenths, cpu)}
	if len(r.Servers) > 1 && r.Rounds > 1 {
		all = append(all, column{"CPU ratio", func(c Result) string { return c.ratio().String() }})
	} else if len(r.Servers) > 1 {
		all = append(all, column{"CPU ratio", func(c Result) string { return fmt.Sprintf("%.2fx", c.ratio().Median) }})
	}
	all = append(all, medians("Thousand ops/s", tenths, func(s Sample) float64 { return s.Throughput / 1000 }))
	p99 := medians("p99 ms", millis, func(s Sample) float64 { return float64(s.Latency.P99) })
	switch r.Run {
	case Latency:
		all = append(all, medians("p50 ms", millis, func(s Sample) float64 { return float64(s.Latency.P50) }), p99,
			medians("p99.9 ms", millis, func(s Sample) float64 { return float64(s.Latency.P999) }))
	case Cold:
		all = append(all, p99, medians("Read from disk MB", megabytes, func(s Sample) float64 { return float64(s.Read) }))
	default:
		all = append(all, p99)
	}
	return append(all,
		medians("Resident MB", megabytes, func(s Sample) float64 { return float64(s.RSS) }),
		medians("Peak MB", megabytes, func(s Sample) float64 { return float64(s.PeakRSS) }),
		medians("Files MB", megabytes, func(s Sample) float64 { return float64(s.Disk) }))
}

// Markdown returns the setup and the table of medians.
func (r Report) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Measured on %s: %s; %d connections; ", r.Date, r.Machine, r.Clients)
	if r.Rounds > 1 {
		fmt.Fprintf(&b, "medians of %d rounds.\n", r.Rounds)
	} else {
		b.WriteString("one round.\n")
	}
	if r.Cgroup {
		fmt.Fprintf(&b, "Each server has %d MB of memory, including the page cache.\n", r.Memory/mb)
	}
	for _, s := range r.Servers {
		fmt.Fprintf(&b, "%s %s: %s.\n", s.Name, s.Version, s.Settings)
	}
	if d := r.Results[0].Data; !r.hasSizes() {
		fmt.Fprintf(&b, "The data is %d keys with values of %d bytes. Keys and values take %d MB.\n", d.Keys, d.ValueSize, d.bytes()/mb)
	} else {
		fmt.Fprintf(&b, "Keys and values take %s.\n", r.sizes())
	}
	if len(r.Servers) > 1 {
		b.WriteString("Each cell with two figures shows Rondo first, then Kvrocks.\n")
	}
	operations := column{"Operations", func(c Result) string { return fmt.Sprint(c.Operations) }}
	r.table(&b, slices.Concat(r.labels(), []column{operations}, r.figures()))
	r.notes(&b)
	return b.String()
}

// RoundsMarkdown returns a table with the CPU time of every round, or nothing if there was only one round.
func (r Report) RoundsMarkdown() string {
	if r.Rounds == 1 {
		return ""
	}
	columns := r.labels()
	for n := range r.Rounds {
		columns = append(columns, column{fmt.Sprintf("Round %d", n+1), func(c Result) string {
			var each []string
			for _, samples := range c.Samples {
				each = append(each, tenths(samples[n].CPU))
			}
			return strings.Join(each, ", ")
		}})
	}
	var b strings.Builder
	b.WriteString("\nCPU microseconds for an operation in each round:\n")
	r.table(&b, columns)
	return b.String()
}

func (r Report) table(b *strings.Builder, columns []column) {
	row := func(text func(column) string) {
		for _, c := range columns {
			fmt.Fprintf(b, "| %s ", text(c))
		}
		b.WriteString("|\n")
	}
	b.WriteString("\n")
	row(func(c column) string { return c.title })
	b.WriteString(strings.Repeat("|---", len(columns)) + "|\n")
	for _, result := range r.Results {
		row(func(c column) string { return c.text(result) })
	}
}

// notes writes Rondo's highest memory beside its limit, and names the figures that cannot be trusted.
func (r Report) notes(b *strings.Builder) {
	for i, server := range r.Servers {
		var peak int64
		var busy, warm []string
		for _, c := range r.Results {
			for _, s := range c.Samples[i] {
				peak = max(peak, s.PeakRSS)
			}
			if slices.ContainsFunc(c.Samples[i], func(s Sample) bool { return s.Busy }) {
				busy = append(busy, c.name())
			}
			if c.Cold && c.Command == Get && slices.ContainsFunc(c.Samples[i], func(s Sample) bool { return s.Read == 0 }) {
				warm = append(warm, c.name())
			}
		}
		if server.Name == rondoName {
			fmt.Fprintf(b, "\nRondo's highest resident memory was %d MB, which is %.0f %% of `memory.limit`.\n",
				peak/mb, 100*float64(peak)/float64(rondoLimit(r.Memory, r.Cgroup)))
		}
		if len(busy) > 0 {
			fmt.Fprintf(b, "\n%s was still busy when the wait after these cells reached its limit, so their CPU time is too low: %s.\n", server.Name, strings.Join(busy, ", "))
		}
		if len(warm) > 0 {
			fmt.Fprintf(b, "\n%s read nothing from the disk in these cells, so they were not cold: %s.\n", server.Name, strings.Join(warm, ", "))
		}
	}
}
