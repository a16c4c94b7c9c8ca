package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/budget"
)

// Check returns an error if the run cannot start: an option is wrong, a program is missing, a cgroup cannot be created, or the
// disk has too little space.
func (o Options) Check() error {
	if err := o.Validate(); err != nil {
		return err
	}
	if o.Cgroup {
		if err := budget.Check(o.Memory); err != nil {
			return err
		}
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
		if r.o.Cgroup {
			hosts[i].LimitMemory(r.o.Memory)
		}
		if err := hosts[i].Launch(ctx, -1); err != nil {
			return err
		}
		if err := hosts[i].Freeze(); err != nil {
			return err
		}
		servers[i].Version = hosts[i].Version()
	}
	for j, result := range results {
		meters := make([]*cellMeter, len(hosts))
		for i := range hosts {
			meters[i] = newCellMeter(r, &hosts[i], result.Cell, uint64(r.number)<<32|uint64(j))
		}
		if err := r.takeTurns(ctx, result.Cell, meters); err != nil {
			return err
		}
		for i, m := range meters {
			m.logf("%s", m.sample)
			result.Samples[i] = append(result.Samples[i], m.sample)
		}
	}
	return nil
}

// turnsOfACell is into how many turns each server's requests are cut. The speed of a shared machine changes within a minute, and short turns
// let that affect both servers alike.
const turnsOfACell = 20

// takeTurns lets the servers run a cell in turns.
func (r round) takeTurns(ctx context.Context, c Cell, meters []*cellMeter) error {
	turns := min(turnsOfACell, max(c.Operations/int64(c.Pipeline*r.o.Clients), 1))
	if len(meters) == 1 || c.Rate > 0 || r.profiles() {
		turns = 1
	}
	for turn := range turns {
		for _, i := range bench.Turns(len(meters), r.number+int(turn)) {
			m := meters[i]
			if err := m.takeTurn(ctx, c.Operations*(turn+1)/turns); err != nil {
				return fmt.Errorf("%s: %s: %w", m.host.Name(), c.name(), errors.Join(err, m.host.Failure()))
			}
		}
	}
	return nil
}

func (r round) profiles() bool { return r.o.Profile != "" && r.number == r.o.rounds()-1 }
