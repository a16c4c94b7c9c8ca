package bench

import (
	"cmp"
	"io"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/ycsb"
)

// YCSBOptions describe a run of the core workloads. Start from DefaultYCSBOptions.
type YCSBOptions struct {
	Servers []Server `json:"-"` // at least one; the first is what the others are put in ratio to

	Records  int64         `json:"records"`   // loaded at first
	Rate     float64       `json:"rate"`      // operations/s, whatever the replies do
	ScanRate float64       `json:"scan_rate"` // the same of a workload that scans: each scan reads 50 records on average
	Clients  int           `json:"clients"`   // connections
	Rounds   int           `json:"rounds"`    // turns of each server in each workload
	Duration time.Duration `json:"duration_ns"`

	StringDuration time.Duration `json:"string_duration_ns,omitempty"` // of a turn of a command on strings; 0 = they are left out
	Keys           int64         `json:"keys,omitempty"`               // of those commands

	ServerCore int `json:"server_core"` // -1 = not pinned
	ClientCore int `json:"client_core"`

	TempDir  string    `json:"-"`
	Progress io.Writer `json:"-"` // a line a workload and server; nil = none
}

// DefaultYCSBOptions returns those of a run of 8 minutes with two servers, without the servers.
func DefaultYCSBOptions() YCSBOptions {
	o := YCSBOptions{
		Records:  100_000,
		Keys:     1_000_000,
		Rate:     4000,
		ScanRate: 50,
		Clients:  50,
		Rounds:   4,
		Duration: 5 * time.Second,
	}
	o.ServerCore, o.ClientCore = twoCores()
	return o
}

// Validate reports the first option that makes no sense.
func (o YCSBOptions) Validate() error {
	return cmp.Or(
		load.Expect(len(o.Servers) > 0, "servers", len(o.Servers), "one or more"),
		load.Expect(o.Records >= 1000 && o.Records <= maxClusterKeys, "records", o.Records, "1000 to 1e8"),
		load.Expect(o.Rate > 0 && o.Rate <= 1e9 && o.ScanRate > 0 && o.ScanRate <= 1e9, "rate", o.Rate, "more than 0 and up to 1e9 operations a second"),
		load.Expect(o.Clients > 0 && o.Clients <= load.MaxClients, "clients", o.Clients, "1 to 20000"),
		load.Expect(o.Rounds > 0, "rounds", o.Rounds, "1 or more"),
		load.Expect(o.Keys >= o.deletes() && o.Keys <= load.MaxKeys, "keys", o.Keys, "as many as DEL takes in its turns, up to 1e12"),
		load.Expect(o.StringDuration >= 0, "string duration", o.StringDuration, "0 or more"),
		load.Expect(o.Duration > 0, "duration", o.Duration, "more than 0"),
	)
}

// Cells is the number of workloads, with each choice of records.
func (o YCSBOptions) Cells() (n int) {
	for _, w := range ycsb.Workloads() {
		n += len(w.Choices())
	}
	return n
}

// rate is that of a workload.
func (o YCSBOptions) rate(w ycsb.Workload) float64 {
	if w.Scans() {
		return o.ScanRate
	}
	return o.Rate
}

// load are the options of the loop that loads the records, for the connections as well.
func (o YCSBOptions) load() load.Options {
	return load.Options{
		Clients: o.Clients, Requests: o.Records, Pipeline: ycsbLoadDepth, Seed: 1, ValueMin: ycsb.FieldBytes, ValueMax: ycsb.FieldBytes,
	}.WithDefaults()
}

// YCSBReport is the outcome of MeasureYCSB.
type YCSBReport struct {
	Machine string       `json:"machine"`
	Options YCSBOptions  `json:"options"`
	Servers []YCSBServer `json:"servers"`
	Cells   []YCSBCell   `json:"cells"`
	Strings []YCSBCell   `json:"strings,omitempty"` // Workload is the command
}

// YCSBServer is a server that was measured.
type YCSBServer struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// YCSBCell is a workload with one choice of records.
type YCSBCell struct {
	Workload string       `json:"workload"`
	Does     string       `json:"does"`
	Choice   ycsb.Choice  `json:"choice"`
	Rate     float64      `json:"rate"`    // asked for, operations/s
	Results  []YCSBResult `json:"results"` // by server
}

// YCSBResult is what one server did in a cell.
type YCSBResult struct {
	Samples  []Sample         `json:"samples"` // by round
	Median   Sample           `json:"median"`
	CPURatio Ratio            `json:"cpu_ratio"`  // to the first server, in the same round
	Curve    []time.Duration  `json:"curve_ns"`   // latency at each of Percentiles, over all rounds
	Count    int64            `json:"operations"` // of all rounds
	Errors   map[string]int64 `json:"errors,omitempty"`
	Misses   int64            `json:"misses,omitempty"` // records that were not there
	Unsent   int64            `json:"unsent,omitempty"` // due, but the server did not keep up
}

// Percentiles returns those of YCSBResult.Curve.
func Percentiles() []float64 { return []float64{50, 90, 99, 99.9, 99.99} }

// add counts a turn.
func (r *YCSBResult) add(s Sample, res load.Report) {
	r.Samples = append(r.Samples, s)
	r.Misses += res.Misses
	r.Unsent += res.Unsent
	for kind, n := range res.Errors {
		if r.Errors == nil {
			r.Errors = map[string]int64{}
		}
		r.Errors[kind] += n
	}
}

// finish sums up all turns. The reference are those of the first server.
func (r *YCSBResult) finish(hist *hdrhistogram.Histogram, reference []Sample) {
	r.Median = medianSample(r.Samples)
	r.CPURatio = ratio(r.Samples, reference, cpuPerOp)
	r.Count = hist.TotalCount()
	for _, p := range Percentiles() {
		r.Curve = append(r.Curve, time.Duration(hist.ValueAtPercentile(p)))
	}
}
