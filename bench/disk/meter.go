package disk

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/internal/proc"
)

// progressEvery is how often a long cell reports how far it is.
const progressEvery = 20 * time.Second

// cellMeter measures one server in one cell of a round, over several turns.
type cellMeter struct {
	round
	host     *bench.Host
	cell     Cell
	requests *requests
	reported time.Time // progress

	before    meter      // the first turn
	total     raw.Result // of the turns so far
	clientCPU time.Duration
	sample    Sample // after the last turn
}

func newCellMeter(r round, host *bench.Host, c Cell, seed uint64) *cellMeter {
	return &cellMeter{round: r, host: host, cell: c, requests: newRequests(c, seed), reported: time.Now()}
}

func (m *cellMeter) logf(format string, args ...any) {
	m.o.logf("%s %d/%d  %-7s  %-14s  %s", m.o.Run, m.number+1, m.o.rounds(), m.host.Name(), m.cell.name(), fmt.Sprintf(format, args...))
}

// takeTurn lets the server run until it has answered so many requests of the cell, and pauses it again.
func (m *cellMeter) takeTurn(ctx context.Context, until int64) (err error) {
	if m.total.Hist == nil {
		if err := m.begin(); err != nil {
			return err
		}
	}
	if err := m.host.Thaw(); err != nil {
		return err
	}
	work := func() error {
		if err := m.send(ctx, until-m.total.Done); err != nil || until < m.cell.Operations {
			return err
		}
		return m.finish(ctx)
	}
	if m.cell.Cold && !m.o.Cgroup {
		warm := work
		work = func() error { return whileCold(m.host.DataDir(), warm) }
	}
	if m.profiles() {
		file := fmt.Sprintf("%s-%s.pprof", m.o.Run, strings.ReplaceAll(m.cell.name(), "/", "-"))
		err = m.host.Profile(filepath.Join(m.o.Profile, file), work)
	} else {
		err = work()
	}
	return cmp.Or(err, m.host.Freeze())
}

func (m *cellMeter) begin() (err error) {
	if !m.cell.Cold && !m.o.Cgroup { // pages that this process reads would not count against the server's cgroup
		if err := cacheFiles(m.host.DataDir()); err != nil {
			return err
		}
	}
	m.before, err = readMeter(m.host.PID())
	return err
}

// send sends the next requests, and adds their result to the total.
func (m *cellMeter) send(ctx context.Context, count int64) error {
	client, err := raw.Dial([]string{m.host.Addr()}, m.o.Clients)
	if err != nil {
		return err
	}
	defer client.Close()
	l := raw.Load{Requests: []raw.Requests{reporting{m.requests, m}}, Pipeline: m.cell.Pipeline, Count: count}
	if m.cell.Rate > 0 {
		l.Interval = time.Second / time.Duration(m.cell.Rate)
	}
	began := proc.OwnCPU()
	res, err := client.Send(ctx, l)
	if err != nil {
		return err
	}
	m.clientCPU += proc.OwnCPU() - began
	if m.total.Hist != nil {
		res.Hist.Merge(m.total.Hist)
	}
	m.total = raw.Result{Elapsed: m.total.Elapsed + res.Elapsed, Done: m.total.Done + res.Done, Hist: res.Hist}
	return nil
}

// finish waits until the server is idle, and makes the sample. Reads wait too, because they may start compactions.
func (m *cellMeter) finish(ctx context.Context) error {
	deferred, busy, err := bench.Settle(ctx, m.host.PID(), m.o.Idle)
	if err != nil {
		return err
	}
	after, err := readMeter(m.host.PID())
	if err != nil {
		return err
	}
	perOp := func(d time.Duration) float64 { return d.Seconds() * 1e6 / float64(m.total.Done) }
	m.sample = Sample{
		CPU: perOp(after.cpu - m.before.cpu), Deferred: perOp(deferred), ClientCPU: perOp(m.clientCPU), Busy: busy,
		Throughput: float64(m.total.Done) / m.total.Elapsed.Seconds(), Latency: load.Summarize(m.total.Hist),
		RSS: after.RSS, PeakRSS: after.PeakRSS, Read: after.Read - m.before.Read, Written: after.Written - m.before.Written,
	}
	m.sample.Disk, err = dataSize(m.host.DataDir())
	return err
}

// reporting are requests that log their progress.
type reporting struct {
	*requests
	meter *cellMeter
}

func (r reporting) Append(dst []byte) ([]byte, int64) {
	if m := r.meter; r.sent%1024 == 0 && time.Since(m.reported) > progressEvery {
		m.reported = time.Now()
		m.logf("%d of %d requests", r.sent, r.cell.Operations)
	}
	return r.requests.Append(dst)
}

// meter is what a server has used so far.
type meter struct {
	proc.Usage
	cpu time.Duration
}

func readMeter(pid int) (meter, error) {
	cpu, cerr := proc.CPU(pid)
	usage, uerr := proc.UsageOf(pid)
	return meter{Usage: usage, cpu: cpu.Total}, cmp.Or(cerr, uerr)
}
