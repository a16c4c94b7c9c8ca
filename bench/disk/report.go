package disk

import (
	"fmt"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// Report is the outcome of a run.
type Report struct {
	Run     Run      `json:"run"`
	Date    string   `json:"date"`
	Machine string   `json:"machine"`
	Memory  int64    `json:"memory_limit_bytes"`
	Cgroup  bool     `json:"cgroup,omitzero"` // see Options.Cgroup
	Clients int      `json:"clients"`
	Rounds  int      `json:"rounds"`
	Servers []Server `json:"servers"` // Rondo before Kvrocks
	Results []Result `json:"results"` // in the order of measuring
}

// Server describes a server that was measured.
type Server struct {
	Name     string `json:"name"`
	Version  string `json:"version"`
	Settings string `json:"settings"`
}

// Result has the samples of a cell.
type Result struct {
	Cell
	Samples [][]Sample `json:"samples"` // by server, then by round
}

// Sample is one turn of a server. The turn includes the wait until the server is idle.
type Sample struct {
	CPU        float64      `json:"cpu_us_per_op"`      // of the whole server process
	Deferred   float64      `json:"deferred_us_per_op"` // the part of CPU after the last reply
	ClientCPU  float64      `json:"client_us_per_op"`
	Busy       bool         `json:"busy,omitzero"` // the server was not idle when the wait reached its limit, so CPU is too low
	Throughput float64      `json:"throughput"`    // operations a second, until the last reply
	Latency    load.Latency `json:"latency"`
	RSS        int64        `json:"rss_bytes"`      // at the end of the turn
	PeakRSS    int64        `json:"peak_rss_bytes"` // since the start of the process
	Disk       int64        `json:"disk_bytes"`     // size of the files at the end of the turn
	Read       int64        `json:"read_bytes"`     // from the disk, not from the page cache
	Written    int64        `json:"written_bytes"`
}

// String is a line of progress.
func (s Sample) String() string {
	line := fmt.Sprintf("%6.1f us CPU/op (%.1f deferred)  %6.0f ops/s  p99 %s ms  RSS %d MB (peak %d)  files %d MB  read %d MB  written %d MB",
		s.CPU, s.Deferred, s.Throughput, load.Millis(s.Latency.P99), s.RSS/mb, s.PeakRSS/mb, s.Disk/mb, s.Read/mb, s.Written/mb)
	if s.Busy {
		line += "  STILL BUSY at the limit of the wait"
	}
	return line
}

func newReport(o Options) Report {
	r := Report{
		Run: o.Run, Date: time.Now().Format(time.DateOnly), Machine: proc.Machine(),
		Memory: o.Memory, Cgroup: o.Cgroup, Clients: o.Clients, Rounds: o.rounds(),
	}
	_, kvrocks := o.kvrocksSettings()
	settings := map[string]string{
		rondoName:   strings.Join(append([]string{fmt.Sprintf("memory.limit=%dmb", rondoLimit(o.Memory, o.Cgroup)/mb)}, o.Set...), ", "),
		kvrocksName: kvrocks,
	}
	for _, s := range o.servers() {
		r.Servers = append(r.Servers, Server{Name: s.Name, Settings: settings[s.Name]})
	}
	return r
}

// figure takes one number out of a sample.
type figure func(Sample) float64

func cpu(s Sample) float64 { return s.CPU }

// rounds returns a figure of one server, round by round.
func (r Result) rounds(server int, f figure) (v []float64) {
	for _, s := range r.Samples[server] {
		v = append(v, f(s))
	}
	return v
}

// ratio divides Rondo's CPU time by that of Kvrocks within each round. It is zero if only one server was measured.
func (r Result) ratio() bench.Ratio {
	if len(r.Samples) < 2 {
		return bench.Ratio{}
	}
	v := r.rounds(0, cpu)
	for i, theirs := range r.rounds(1, cpu) {
		v[i] /= theirs
	}
	return bench.Quartiles(v)
}
