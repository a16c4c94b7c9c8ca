package benchreport

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/rondokv/rondo/bench"
)

// Options describe the measurements of a page.
type Options struct {
	Rondo   string        // path of the rondo to measure
	Redis   string        // path of redis-server
	Time    time.Duration // of all turns together; starting servers and loading data comes on top
	TempDir string        // parent of the servers' directories; empty = the system's
	Commit  string        // that Rondo was built from; empty = not known

	Progress io.Writer
}

// Figures are what a page shows.
type Figures struct {
	Day      string              `json:"day"`
	Time     time.Duration       `json:"time_ns"` // Options.Time
	Commit   string              `json:"commit,omitempty"`
	YCSB     bench.YCSBReport    `json:"ycsb"`
	Commands bench.CompareReport `json:"commands"`
	Outage   bench.OutageReport  `json:"outage"`
}

// rounds is how often a server has its turn in each cell.
const rounds = 4

// What the parts of a measurement take of Options.Time. The rest, a twelfth, is for the node's death.
const (
	ycsbPart     = 5.0 / 12
	stringsPart  = 2.0 / 12
	commandsPart = 4.0 / 12
)

// The bounds of the run in which a node dies: it takes seconds to be missed, and is not worth more than two minutes.
const (
	leastOutage = 20 * time.Second
	mostOutage  = 2 * time.Minute
)

// Measure does all measurements, one after the other.
func Measure(ctx context.Context, o Options) (Figures, error) {
	f := Figures{Day: time.Now().Format(time.DateOnly), Time: o.Time, Commit: o.Commit}
	servers := []bench.Server{bench.RedisServer("redis", o.Redis), bench.RondoServer("rondo", o.Rondo)}
	say := func(step int, what string, turns time.Duration) {
		_, _ = fmt.Fprintf(o.Progress, "%d of 3: %s, %s of load\n", step, what, turns.Round(time.Second)) // a closed output is no reason to stop
	}

	y := bench.DefaultYCSBOptions()
	y.Servers, y.Rounds, y.Progress, y.TempDir = servers, rounds, o.Progress, o.TempDir
	y.Duration = turn(o.Time, ycsbPart, y.Cells()*len(servers))
	y.Keys, y.StringDuration = keys(o.Time), turn(o.Time, stringsPart, y.StringCells()*len(servers))
	say(1, "YCSB and strings at a fixed rate", time.Duration(float64(o.Time)*(ycsbPart+stringsPart)))
	var err error
	if f.YCSB, err = bench.MeasureYCSB(ctx, y); err != nil {
		return f, err
	}

	c := bench.DefaultCompareOptions()
	c.Servers, c.Rounds, c.Progress, c.TempDir = servers, rounds, o.Progress, o.TempDir
	c.Duration = turn(o.Time, commandsPart, len(c.Cells)*len(servers))
	c.Keys, c.WarmUp = keys(o.Time), min(c.WarmUp, c.Duration/2)
	say(2, "commands", c.Duration*time.Duration(len(c.Cells)*len(servers)*rounds))
	if f.Commands, err = bench.Compare(ctx, c, io.Discard); err != nil {
		return f, err
	}

	d := bench.DefaultOutageOptions()
	d.Rondo, d.Progress, d.TempDir = o.Rondo, o.Progress, o.TempDir
	d.Duration = min(max(o.Time/12, leastOutage), mostOutage).Round(time.Second)
	d.Killed, d.Started = d.Duration/4, d.Duration*6/10
	say(3, "a node dies", d.Duration)
	f.Outage, err = bench.MeasureOutage(ctx, d)
	return f, err
}

// shortForm is the least Options.Time whose figures are worth comparing.
const shortForm = 5 * time.Minute

// keys is how many strings the servers hold. They are loaded eight times, which must not take longer than the measurements.
func keys(whole time.Duration) int64 {
	const perMinute, least, most = 100_000, 10_000, 1_000_000
	return min(max(int64(whole.Minutes()*perMinute), least), most)
}

// turn is the length of one turn when so many cells share a part of the time.
func turn(whole time.Duration, part float64, cells int) time.Duration {
	d := time.Duration(float64(whole) * part / float64(cells*rounds))
	return max(d.Round(10*time.Millisecond), 50*time.Millisecond)
}
