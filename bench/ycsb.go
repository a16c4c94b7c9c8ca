package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/ycsb"
	"github.com/rondokv/rondo/internal/proc"
)

const (
	ycsbLoadDepth = 64 // records that are loaded at once
	// ycsbPatience bounds how much longer a turn may take for a server that does not keep up. What is not sent until then is counted.
	ycsbPatience = 10 * time.Second
	// ycsbWarmUp is the part of a turn that comes before it and is not counted: a server that was frozen first does what has waited.
	ycsbWarmUp = 0.1
	// clientThreads is how many threads of the client run Go code, on its one core: that of the schedule sleeps in the kernel, which
	// would hold up the others.
	clientThreads = 4
)

// MeasureYCSB starts all servers, loads the records, and runs the core workloads of YCSB through go-redis in an open loop. As with
// Compare the servers have short turns in the same rounds, and all but one are frozen.
func MeasureYCSB(ctx context.Context, o YCSBOptions) (YCSBReport, error) {
	return InWorkDir(ctx, o, o.TempDir, measureYCSB)
}

func measureYCSB(ctx context.Context, o YCSBOptions, work string) (r YCSBReport, err error) {
	r = YCSBReport{Machine: proc.Machine(), Options: o}
	if o.ClientCore >= 0 {
		restore, err := proc.PinSelf(o.ClientCore, clientThreads)
		if err != nil {
			return r, err
		}
		defer restore()
	}
	sides := make([]*ycsbSide, len(o.Servers))
	for i, s := range o.Servers {
		sides[i] = &ycsbSide{Host: NewHost(work, i, s), o: o, pool: load.NewPool(o.load())}
	}
	defer func() {
		for _, s := range sides {
			err = errors.Join(err, s.end())
		}
	}()
	for _, s := range sides {
		if err := s.start(ctx); err != nil {
			return r, fmt.Errorf("%s: %w", s.server.Name, err)
		}
		r.Servers = append(r.Servers, YCSBServer{Name: s.server.Name, Version: s.version})
	}
	for _, w := range ycsb.Workloads() {
		for _, c := range w.Choices() {
			cell := YCSBCell{Workload: w.Name, Does: w.Does, Choice: c, Rate: o.rate(w)}
			cell, err := measureYCSBCell(ctx, o, sides, cell, func(s *ycsbSide) openTurn { return s.workloadTurn(w, c) })
			if err != nil {
				return r, err
			}
			r.Cells = append(r.Cells, cell)
		}
	}
	if o.StringDuration > 0 {
		r.Strings, err = measureStrings(ctx, o, sides)
	}
	return r, err
}

// openTurn is what one server gets in each turn of a cell.
type openTurn struct {
	rate    float64
	span    time.Duration
	newDoer func(worker int, rng *rand.Rand) load.Doer
}

// measureYCSBCell measures one workload with one choice of records at all servers.
func measureYCSBCell(ctx context.Context, o YCSBOptions, sides []*ycsbSide, cell YCSBCell, turnOf func(*ycsbSide) openTurn) (YCSBCell, error) {
	cell.Results = make([]YCSBResult, len(sides))
	loads := make([]openTurn, len(sides))
	hists := make([]*hdrhistogram.Histogram, len(sides))
	for i := range hists {
		loads[i], hists[i] = turnOf(sides[i]), load.NewHistogram()
	}
	for round := range o.Rounds {
		for _, i := range Turns(len(sides), round) {
			if err := sides[i].turn(ctx, loads[i], round, &cell.Results[i], hists[i]); err != nil {
				return cell, fmt.Errorf("%s: workload %s, %s: %w", sides[i].server.Name, cell.Workload, cell.Choice, err)
			}
		}
	}
	for i := range sides {
		res := &cell.Results[i]
		res.finish(hists[i], cell.Results[0].Samples)
		logf(o.Progress, "%-9s %-8s %-6s %6.0f ops/s  %7.2f us CPU/op  p50 %s  p99 %s ms", cell.Workload, cell.Choice, sides[i].server.Name,
			res.Median.Throughput, res.Median.CPUPerOp, load.Millis(res.Median.Latency.P50), load.Millis(res.Median.Latency.P99))
	}
	return cell, nil
}

// ycsbSide is one server with its records.
type ycsbSide struct {
	Host
	o       YCSBOptions
	pool    []byte
	target  *load.Target
	records *records
	streams uint64 // of random choices handed out: no turn on strings repeats the keys of an earlier one, which are cached
}

// start starts the server, loads the records and freezes it. Whether it fails or not, the caller calls end.
func (s *ycsbSide) start(ctx context.Context) error {
	if err := s.Launch(ctx, s.o.ServerCore); err != nil {
		return err
	}
	o := s.o.load()
	if err := s.connect(ctx); err != nil {
		return err
	}
	s.records = newRecords(s.target.Client(0))
	res, _ := load.Loop(ctx, o, func(_ int, rng *rand.Rand) load.Doer { return newYCSBLoader(s.records, o, s.pool, rng) })
	if res.ErrorCount() > 0 || ctx.Err() != nil {
		return errors.Join(fmt.Errorf("load: %d of %d records are there, errors: %s", s.records.count(), s.o.Records, load.ErrorList(res.Errors)), ctx.Err(), s.proc.failure())
	}
	logf(s.o.Progress, "%s: loaded %d records in %.1f s", s.server.Name, s.o.Records, res.Elapsed.Seconds())
	if _, err := s.settle(ctx); err != nil {
		return err
	}
	return s.proc.freeze()
}

func (s *ycsbSide) connect(ctx context.Context) (err error) {
	o := s.o.load()
	o.Addrs = []string{s.proc.addr()}
	s.target, err = load.Dial(ctx, o)
	return errors.Join(err, s.proc.failure())
}

func (s *ycsbSide) end() error {
	if s.target != nil {
		_ = s.target.Close() // the measurement is over
		s.target = nil
	}
	return s.Host.End()
}

func (s *ycsbSide) workloadTurn(w ycsb.Workload, c ycsb.Choice) openTurn {
	room := s.records.count() + int64(2*w.Inserts()*s.o.rate(w)*s.o.Duration.Seconds()*float64(s.o.Rounds))
	return openTurn{rate: s.o.rate(w), span: s.o.Duration, newDoer: func(_ int, rng *rand.Rand) load.Doer {
		return &ycsbWorker{records: s.records, ops: ycsb.NewOperations(w, c, s.o.Records, room, rng), values: load.NewValues(s.o.load(), s.pool, rng)}
	}}
}

// turn runs a workload for a while and adds what it saw.
func (s *ycsbSide) turn(ctx context.Context, t openTurn, round int, r *YCSBResult, hist *hdrhistogram.Histogram) error {
	if err := s.proc.thaw(); err != nil {
		return err
	}
	o := s.o.load()
	o.Pipeline, o.Rate, o.Seed = 1, t.rate, uint64(round)+1
	// A turn ends when all that was due in it is answered: what a stall at its end delays counts as well.
	run := func(d time.Duration) (load.Report, *hdrhistogram.Histogram) {
		o.Requests, o.Duration = max(int64(o.Rate*d.Seconds()), 1), d+ycsbPatience
		return load.Loop(ctx, o, t.newDoer)
	}
	run(time.Duration(ycsbWarmUp * float64(t.span)))
	var res load.Report
	var all *hdrhistogram.Histogram
	sample, err := metered(func() (Sample, error) {
		res, all = run(t.span)
		return sampleOf(res), ctx.Err()
	}, s.proc.PID())
	if err := errors.Join(err, s.proc.failure()); err != nil {
		return err
	}
	hist.Merge(all)
	r.add(sample, res)
	return s.proc.freeze()
}
