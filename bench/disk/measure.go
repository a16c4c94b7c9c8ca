package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/proc"
	"github.com/rondokv/rondo/bench/raw"
)

// progressEvery is how often a long turn reports how far it is.
const progressEvery = 20 * time.Second

// Check returns an error if the run cannot start: an option is wrong, a program is missing, or the disk has too little space.
func (o Options) Check() error {
	if err := o.Validate(); err != nil {
		return err
	}
	o = o.scaled()
	servers := o.servers()
	for _, s := range servers {
		if _, err := exec.LookPath(s.Path); err != nil {
			return fmt.Errorf("find %s: %w", s.Name, err)
		}
	}
	var need int64
	for _, set := range o.plan() {
		need = max(need, set.space()*int64(len(servers)))
	}
	dir := cmp.Or(o.TempDir, os.TempDir())
	free, err := freeSpace(dir)
	if err == nil && free < need {
		err = fmt.Errorf("the run %s needs up to %d MB of disk space, and %s has %d MB free", o.Run, need/mb, dir, free/mb)
	}
	return err
}

// Measure does a run. It removes the servers' data in any case. After a failure it keeps their logs, unless ctx was cancelled.
func Measure(ctx context.Context, o Options) (Report, error) {
	if err := o.Check(); err != nil {
		return Report{}, err
	}
	return bench.InWorkDir(ctx, o.scaled(), o.TempDir, measure)
}

func measure(ctx context.Context, o Options, work string) (Report, error) {
	report := newReport(o)
	for _, set := range o.plan() {
		results := make([]Result, len(set.Cells))
		for i, c := range set.Cells {
			results[i] = Result{Cell: c, Samples: make([][]Sample, len(report.Servers))}
		}
		for n := range o.rounds() {
			r := round{o: o, number: n, work: work}
			if err := r.run(ctx, results, report.Servers); err != nil {
				return report, fmt.Errorf("%s, round %d: %w", o.Run, n+1, err)
			}
		}
		report.Results = append(report.Results, results...)
	}
	return report, nil
}

// round is one pass over the cells of a data set, with new servers.
type round struct {
	o      Options
	number int // from 0
	work   string
}

// run adds one sample for each server to each result, and notes the versions of the servers.
func (r round) run(ctx context.Context, results []Result, servers []Server) (err error) {
	hosts := make([]bench.Host, len(servers))
	defer func() {
		for i := range hosts {
			err = errors.Join(err, hosts[i].Kill())
		}
	}()
	for i, s := range r.o.servers() {
		hosts[i] = bench.NewHost(r.work, i, s)
		if err := hosts[i].Launch(ctx, -1); err != nil {
			return err
		}
		if err := hosts[i].Freeze(); err != nil {
			return err
		}
		servers[i].Version = hosts[i].Version()
	}
	for j, result := range results {
		for _, i := range bench.Turns(len(hosts), r.number) {
			t := turn{round: r, host: &hosts[i], cell: result.Cell, seed: uint64(r.number)<<32 | uint64(j)}
			s, err := t.take(ctx)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", t.host.Name(), t.cell.name(), errors.Join(err, t.host.Failure()))
			}
			t.logf("%s", s)
			result.Samples[i] = append(result.Samples[i], s)
		}
	}
	return nil
}

// turn is one server in one cell of a round.
type turn struct {
	round
	host *bench.Host
	cell Cell
	seed uint64
}

func (t turn) logf(format string, args ...any) {
	t.o.logf("%s %d/%d  %-7s  %-14s  %s", t.o.Run, t.number+1, t.o.rounds(), t.host.Name(), t.cell.name(), fmt.Sprintf(format, args...))
}

// take lets the server run, measures it, and pauses it again.
func (t turn) take(ctx context.Context) (s Sample, err error) {
	if !t.cell.Cold {
		if err := cacheFiles(t.host.DataDir()); err != nil {
			return s, err
		}
	}
	if err := t.host.Thaw(); err != nil {
		return s, err
	}
	work := func() error {
		s, err = t.measure(ctx)
		return err
	}
	if t.cell.Cold {
		warm := work
		work = func() error { return whileCold(t.host.DataDir(), warm) }
	}
	if t.o.Profile != "" && t.number == t.o.rounds()-1 {
		file := fmt.Sprintf("%s-%s.pprof", t.o.Run, strings.ReplaceAll(t.cell.name(), "/", "-"))
		err = t.host.Profile(filepath.Join(t.o.Profile, file), work)
	} else {
		err = work()
	}
	if err = cmp.Or(err, t.host.Freeze()); err != nil {
		return s, err
	}
	s.Disk, err = dataSize(t.host.DataDir())
	return s, err
}

// measure sends the requests and waits until the server is idle. Reads wait too, because they may start compactions.
func (t turn) measure(ctx context.Context) (Sample, error) {
	pid := t.host.PID()
	client, err := raw.Dial([]string{t.host.Addr()}, t.o.Clients)
	if err != nil {
		return Sample{}, err
	}
	defer client.Close()
	before, err := readMeter(pid)
	if err != nil {
		return Sample{}, err
	}
	res, err := client.Send(ctx, t.load())
	if err != nil {
		return Sample{}, err
	}
	own := proc.OwnCPU() - before.own
	deferred, busy, err := t.settle(ctx)
	if err != nil {
		return Sample{}, err
	}
	after, err := readMeter(pid)
	perOp := func(d time.Duration) float64 { return d.Seconds() * 1e6 / float64(res.Done) }
	return Sample{
		CPU: perOp(after.cpu - before.cpu), Deferred: perOp(deferred), ClientCPU: perOp(own), Busy: busy,
		Throughput: float64(res.Done) / res.Elapsed.Seconds(), Latency: load.Summarize(res.Hist),
		RSS: after.RSS, PeakRSS: after.PeakRSS, Read: after.Read - before.Read, Written: after.Written - before.Written,
	}, err
}

// settle is bench.Settle with a line of progress when the wait is long.
func (t turn) settle(ctx context.Context) (used time.Duration, busy bool, err error) {
	first, rest := t.o.Idle, t.o.Idle
	first.Limit = min(first.Limit, first.For+progressEvery)
	rest.Limit -= first.Limit
	used, busy, err = bench.Settle(ctx, t.host.PID(), first)
	if err != nil || !busy || rest.Limit == 0 {
		return used, busy, err
	}
	t.logf("waiting up to %s more for the server to be idle", rest.Limit)
	more, busy, err := bench.Settle(ctx, t.host.PID(), rest)
	return used + more, busy, err
}

func (t turn) load() raw.Load {
	requests := &reporting{requests: newRequests(t.cell, t.seed), turn: t, last: time.Now()}
	l := raw.Load{Requests: []raw.Requests{requests}, Pipeline: t.cell.Pipeline, Count: t.cell.Operations}
	if t.cell.Rate > 0 {
		l.Interval = time.Second / time.Duration(t.cell.Rate)
	}
	return l
}

// reporting are requests that log their progress.
type reporting struct {
	*requests
	turn turn
	last time.Time
}

func (r *reporting) Append(dst []byte) ([]byte, int64) {
	if r.sent%1024 == 0 && time.Since(r.last) > progressEvery {
		r.last = time.Now()
		r.turn.logf("%d of %d requests", r.sent, r.cell.Operations)
	}
	return r.requests.Append(dst)
}

// meter is what a server, and this process, have used so far.
type meter struct {
	proc.Usage
	cpu, own time.Duration
}

func readMeter(pid int) (meter, error) {
	cpu, cerr := proc.CPU(pid)
	usage, uerr := proc.UsageOf(pid)
	return meter{Usage: usage, cpu: cpu.Total, own: proc.OwnCPU()}, cmp.Or(cerr, uerr)
}
