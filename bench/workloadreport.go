package bench

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// WorkloadReport is the outcome of MeasureWorkloads.
type WorkloadReport struct {
	Date    string           `json:"date"`
	Machine string           `json:"machine"`
	Setup   string           `json:"setup"`
	Delay   time.Duration    `json:"delay_ns"`
	Systems []WorkloadSystem `json:"systems"` // the last system is the Rondo under test
}

// WorkloadSystem has the results of one system.
type WorkloadSystem struct {
	Name    string           `json:"name"`
	Version string           `json:"version"`
	Results []WorkloadResult `json:"results"`
}

// WorkloadResult has the figures of one system for one workload.
type WorkloadResult struct {
	Workload   string           `json:"workload"`
	Samples    []WorkloadSample `json:"samples"`           // by round
	Delayed    []WorkloadSample `json:"delayed,omitempty"` // by round, with the delay between nodes
	RoundTrips float64          `json:"round_trips"`       // between nodes, that a lone request waits for
	Failed     int64            `json:"failed"`            // units, in all turns and warm-ups
	Failure    string           `json:"failure,omitempty"` // the error of one of these units
}

// WorkloadSample is one turn. An operation is a unit that has succeeded.
type WorkloadSample struct {
	Sample
	Messages float64 `json:"messages_per_op"` // between nodes
	Syncs    float64 `json:"syncs_per_op"`    // of the logs of all nodes
}

func newWorkloadReport(o WorkloadOptions) WorkloadReport {
	r := WorkloadReport{
		Date: time.Now().Format(time.DateOnly), Machine: proc.Machine(), Delay: o.Delay,
		Setup: fmt.Sprintf("%d nodes; %d connections, %d-byte values, %d keys; %d rounds of %s", o.Nodes, o.Clients, o.ValueSize, o.Keys, o.Rounds, o.Duration),
	}
	for _, server := range []Server{{Name: redisName, Path: o.Redis}, {Name: againstName, Path: o.Against}, {Name: rondoName, Path: o.Rondo}} {
		if server.Path == "" {
			continue
		}
		s := WorkloadSystem{Name: server.Name}
		for _, w := range chosenWorkloads(o) {
			s.Results = append(s.Results, WorkloadResult{Workload: w.Name})
		}
		r.Systems = append(r.Systems, s)
	}
	return r
}

func (s *WorkloadSystem) result(workload string) *WorkloadResult {
	return &s.Results[slices.IndexFunc(s.Results, func(r WorkloadResult) bool { return r.Workload == workload })]
}

// Write prints a table with a line for each workload and system.
func (r WorkloadReport) Write(w io.Writer) error {
	var b strings.Builder
	b.WriteString(r.heading())
	tw := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(tw, "System\t%s\t\n", strings.Join(r.columns(), "\t"))
	for i := range r.Systems[0].Results {
		for j, s := range r.Systems {
			fmt.Fprintf(tw, "%s\t%s\t\n", s.Name, strings.Join(r.row(j, i), "\t"))
		}
	}
	_ = tw.Flush() // into a strings.Builder, which cannot fail
	b.WriteString("Medians over the rounds. CPU, messages and syncs are for one unit of work, summed over all processes. Round trips are for one request.\n")
	b.WriteString("Ratios are taken within a round, with the quartiles in parentheses.\n")
	if _, err := io.WriteString(w, b.String()+r.failures()); err != nil {
		return fmt.Errorf("bench: write report: %w", err)
	}
	return nil
}

// Markdown returns the setup, and a table of the Rondo under test.
func (r WorkloadReport) Markdown() string {
	var b strings.Builder
	columns := r.columns()
	fmt.Fprintf(&b, "%s\n| %s |\n|%s\n", r.heading(), strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	for i := range r.Systems[0].Results {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(r.row(len(r.Systems)-1, i), " | "))
	}
	return b.String() + "\n" + r.failures()
}

func (r WorkloadReport) heading() string {
	var versions []string
	for _, s := range slices.Backward(r.Systems) {
		versions = append(versions, s.Name+" "+s.Version)
	}
	return fmt.Sprintf("Measured on %s: %s; %s.\nSetup: %s.\n", r.Date, r.Machine, strings.Join(versions, ", "), r.Setup)
}

func (r WorkloadReport) columns() []string {
	names := []string{"Workload", "CPU us"}
	for _, s := range r.Systems[:len(r.Systems)-1] {
		names = append(names, "CPU to "+s.Name)
	}
	names = append(names, "Units/s", "p99 ms", "Messages", "Syncs")
	if r.Delay > 0 {
		names = append(names, "Round trips", "Units/s at "+r.Delay.String())
	}
	return names
}

// row returns the cells of a system for a workload, both by index.
func (r WorkloadReport) row(system, workload int) []string {
	res := r.Systems[system].Results[workload]
	m := medianSample(plainSamples(res.Samples))
	cells := []string{res.Workload, fmt.Sprintf("%.0f", m.CPUPerOp)}
	for i, other := range r.Systems[:len(r.Systems)-1] {
		var cpu Ratio
		if i < system {
			cpu = ratio(plainSamples(res.Samples), plainSamples(other.Results[workload].Samples), cpuPerOp)
		}
		cells = append(cells, cpu.String())
	}
	cells = append(cells, fmt.Sprintf("%.0f", m.Throughput), load.Millis(m.Latency.P99))
	if r.Systems[system].Name == redisName {
		return append(cells, slices.Repeat([]string{"-"}, len(r.columns())-len(cells))...)
	}
	var messages, syncs []float64
	for _, s := range res.Samples {
		messages, syncs = append(messages, s.Messages), append(syncs, s.Syncs)
	}
	cells = append(cells, fmt.Sprintf("%.1f", Quartiles(messages).Median), fmt.Sprintf("%.2f", Quartiles(syncs).Median))
	if r.Delay > 0 {
		cells = append(cells, fmt.Sprintf("%.1f", res.RoundTrips), fmt.Sprintf("%.0f", medianSample(plainSamples(res.Delayed)).Throughput))
	}
	return cells
}

func plainSamples(all []WorkloadSample) (plain []Sample) {
	for _, s := range all {
		plain = append(plain, s.Sample)
	}
	return plain
}

func (r WorkloadReport) failures() string {
	var b strings.Builder
	for _, s := range r.Systems {
		for _, res := range s.Results {
			if res.Failed > 0 {
				fmt.Fprintf(&b, "%d units of %s failed on %s, for example with %q.\n", res.Failed, res.Workload, s.Name, res.Failure)
			}
		}
	}
	if b.Len() == 0 {
		return "No unit failed.\n"
	}
	return b.String()
}
