package benchreport

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/proc"
)

// Section selects what Measure measures. Except for Full, it is also the name of a block.
type Section string

// The sections.
const (
	Full      Section = ""         // all default commands, and a node's death
	Commands  Section = "commands" // a few commands of each kind, on a standalone node
	Clients   Section = "clients"  // a cluster with more and more clients
	NodeDeath Section = "node-death"
)

// Options describe the measurements of a page.
type Options struct {
	Section Section
	Rondo   string        // path of the rondo to measure
	Redis   string        // path of redis-server
	Time    time.Duration // of all turns together; starting servers and loading data comes on top
	TempDir string        // parent of the servers' directories; empty = the system's
	Commit  string        // that Rondo was built from; empty = not known

	Progress io.Writer
}

// rounds is how often a server has its turn in each cell.
const rounds = 4

// commandsPart is the part of Options.Time that the commands of Full take. The rest is for the node's death.
const commandsPart = 4.0 / 5

// The bounds of the run in which a node dies: it takes seconds to be missed, and is not worth more than two minutes.
const (
	leastOutage = 20 * time.Second
	mostOutage  = 2 * time.Minute
)

// Measure measures o.Section.
func Measure(ctx context.Context, o Options) (f Figures, err error) {
	f = Figures{Day: time.Now().Format(time.DateOnly), Machine: proc.Machine(), Time: o.Time, Section: o.Section, Commit: o.Commit}
	switch o.Section {
	case Full:
		err = o.measureFull(ctx, &f)
	case Commands:
		f.Commands, err = bench.Compare(ctx, o.commands(typicalCells(), 1), io.Discard)
	case Clients:
		f.Clients, err = o.measureClients(ctx)
	case NodeDeath:
		f.Outage, err = bench.MeasureOutage(ctx, o.outage(o.Time))
	default:
		err = load.Expect(false, "section", o.Section, "commands, clients or node-death")
	}
	return f, err
}

func (o Options) measureFull(ctx context.Context, f *Figures) (err error) {
	say := func(step int, what string, turns time.Duration) {
		o.logf("%d of 2: %s, %s of load", step, what, turns.Round(time.Second))
	}

	c := o.commands(bench.DefaultCells(), commandsPart)
	say(1, "commands", c.Duration*time.Duration(len(c.Cells)*len(c.Servers)*rounds))
	if f.Commands, err = bench.Compare(ctx, c, io.Discard); err != nil {
		return err
	}

	d := o.outage(o.Time / 5)
	say(2, "a node dies", d.Duration)
	f.Outage, err = bench.MeasureOutage(ctx, d)
	return err
}

// measureClients starts new systems for each number of clients.
func (o Options) measureClients(ctx context.Context) (runs []ClientsRun, err error) {
	const cells = 4 // SET and GET on both systems
	counts := []int{3, 15, 75, 400, 2000}
	c := bench.DefaultClusterOptions()
	c.Rondo, c.Redis, c.Rounds, c.Progress, c.TempDir = o.Rondo, o.Redis, rounds, o.Progress, o.TempDir
	c.Levels, c.Pipelines = []string{"QUORUM"}, []int{1}
	c.Keys, c.Duration = bench.DefaultWorkloadOptions().Keys, turn(o.Time, 1, cells*len(counts))
	c.WarmUp = min(c.WarmUp, c.Duration/2)
	for _, c.Clients = range counts {
		o.logf("%d clients", c.Clients)
		r, err := bench.MeasureCluster(ctx, c, io.Discard)
		if err != nil {
			return nil, fmt.Errorf("%d clients: %w", c.Clients, err)
		}
		runs = append(runs, ClientsRun{Clients: c.Clients, Keys: c.Keys, Turn: c.Duration, Systems: [2]bench.SystemReport(r.Systems)})
	}
	return runs, nil
}

func (o Options) servers() []bench.Server {
	return []bench.Server{redis: bench.RedisServer("redis", o.Redis), rondo: bench.RondoServer("rondo", o.Rondo)}
}

// commands lets cells share a part of the time.
func (o Options) commands(cells []bench.Cell, part float64) bench.CompareOptions {
	c := bench.DefaultCompareOptions()
	c.Servers, c.Cells, c.Rounds, c.Progress, c.TempDir = o.servers(), cells, rounds, o.Progress, o.TempDir
	c.Duration = turn(o.Time, part, len(cells)*len(c.Servers))
	c.Keys, c.WarmUp = keys(o.Time), min(c.WarmUp, c.Duration/2)
	return c
}

func typicalCells() (cells []bench.Cell) {
	for _, c := range []bench.Command{bench.Get, bench.Set, bench.IncrNew, bench.HGetAll, bench.HSet, bench.SAdd, bench.LPush, bench.ZAdd, bench.Set10K} {
		cells = append(cells, bench.Cell{Command: c, Pipeline: 1}, bench.Cell{Command: c, Pipeline: 16})
	}
	return cells
}

func (o Options) outage(span time.Duration) bench.OutageOptions {
	d := bench.DefaultOutageOptions()
	d.Rondo, d.Progress, d.TempDir = o.Rondo, o.Progress, o.TempDir
	d.Duration = min(max(span, leastOutage), mostOutage).Round(time.Second)
	d.Killed, d.Started = d.Duration/4, d.Duration*6/10
	return d
}

func (o Options) logf(format string, args ...any) {
	_, _ = fmt.Fprintf(o.Progress, format+"\n", args...) // a closed output is no reason to stop
}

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
