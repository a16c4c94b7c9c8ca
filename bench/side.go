package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/internal/proc"
)

const (
	// fillDepth is the pipeline that fills the key space.
	fillDepth = 32
	// pipelinedMore is how many more requests a pipelined cell gets.
	pipelinedMore = 4
)

// side is one server of a comparison.
type side struct {
	Host
	o       *CompareOptions
	pool    []byte
	client  *raw.Client // of the cell under way; nil with redis-benchmark
	reqs    *requests
	loaded  map[string]bool // collections
	popped  int64           // by SPOP since the last refill
	refills int64
	putOff  time.Duration           // of CPU, by the turns before a refill
	hist    *hdrhistogram.Histogram // of all turns of the cell
}

// start starts the server, fills the key space and freezes it. Whether it
// fails or not, the caller calls end.
func (s *side) start(ctx context.Context) error {
	if err := s.Launch(ctx, s.o.ServerCore); err != nil {
		return err
	}
	if err := s.fill(ctx); err != nil {
		return fmt.Errorf("load: %w", err)
	}
	return s.proc.freeze()
}

// end stops the server. The data goes; the log stays, for the caller to keep or
// remove.
func (s *side) end() error {
	s.leave()
	return s.Host.End()
}

// fill sets every key once, so that no GET misses.
func (s *side) fill(ctx context.Context) (err error) {
	if s.client, err = raw.Dial([]string{s.proc.addr()}, s.o.Clients); err != nil {
		return err
	}
	defer s.leave()
	res, err := s.fillWith(ctx, newRequests(Set, s.o.Options, s.pool), s.o.Keys)
	if err == nil {
		logf(s.o.Progress, "%-12s loaded %d keys in %.1f s", s.server.Name, s.o.Keys, res.Elapsed.Seconds())
	}
	return err
}

// fillWith sends r for so many keys in order, and lets the server do what it put off.
func (s *side) fillWith(ctx context.Context, r *requests, count int64) (raw.Result, error) {
	r.ordered = true
	res, err := s.client.Send(ctx, raw.Load{Requests: []raw.Requests{r}, Pipeline: fillDepth, Count: count})
	if err != nil {
		return res, errors.Join(err, s.proc.failure())
	}
	_, err = s.settle(ctx)
	return res, err
}

// prepare loads the collections or large values that the command of the cell needs, unless they are there.
func (s *side) prepare(ctx context.Context) error {
	space := s.reqs.space
	if space.load == "" || s.loaded[space.prefix] {
		return nil
	}
	r := newRequests(s.reqs.command, s.o.Options, s.pool).compile(space.load)
	r.scatter = nil
	_, err := s.fillWith(ctx, r, space.keys)
	s.loaded[space.prefix] = err == nil
	return err
}

// refill gives each key that a pop took an element from a new one. So each has elementsEach when its turn comes, and what adding them costs is in
// no figure: the server is quiet before and after. Keys that DEL took are set again in the same way.
func (s *side) refill(ctx context.Context) error {
	if s.popped == 0 {
		return nil
	}
	later, err := s.settle(ctx)
	if err != nil {
		return err
	}
	s.putOff += later
	r := newRequests(s.reqs.command, s.o.Options, s.pool).compile(s.reqs.refill)
	r.spare = elementsEach + s.refills
	r.at = (s.reqs.at + r.space.keys - s.popped) % r.space.keys
	s.refills++
	_, err = s.fillWith(ctx, r, s.popped)
	return err
}

// renew replaces the server by one that holds the filled key space and nothing else. Deleting instead would leave tombstones
// with one kind of server and none with the other.
func (s *side) renew(ctx context.Context) error {
	s.proc.Kill() // its data is not worth an orderly end
	if err := s.end(); err != nil {
		return err
	}
	s.reqs, s.popped, s.putOff = nil, 0, 0
	clear(s.loaded)
	return s.start(ctx)
}

// enter connects for a cell and warms it up. The depths of one command share a server; after a command that litters there is a new one.
func (s *side) enter(ctx context.Context, cell Cell) (err error) {
	s.hist = load.NewHistogram()
	if s.o.Driver != Raw {
		return nil
	}
	if s.reqs != nil && s.reqs.command != cell.Command && s.reqs.command.litters() {
		if err := s.renew(ctx); err != nil {
			return err
		}
	}
	if err := s.proc.thaw(); err != nil {
		return err
	}
	if s.client, err = raw.Dial([]string{s.proc.addr()}, s.o.Clients); err != nil {
		return err
	}
	switch {
	case s.reqs == nil || s.reqs.command != cell.Command: // otherwise they go on, so that new keys stay new
		s.reqs, s.popped = newRequests(cell.Command, s.o.Options, s.pool), 0
	case cell.Command.pops():
		if err := s.refill(ctx); err != nil {
			return err
		}
		s.popped, s.putOff = 0, 0
	}
	if err := s.prepare(ctx); err != nil {
		return err
	}
	if s.o.WarmUp > 0 {
		res, err := s.client.Send(ctx, s.load(cell, 0, s.o.WarmUp))
		if err != nil {
			return errors.Join(err, s.proc.failure())
		}
		s.popped = res.Done
	}
	return s.proc.freeze()
}

// skip leaves a cell that the server does not know.
func (s *side) skip() error {
	s.leave()
	return s.proc.freeze()
}

// load is so many requests of a cell, or those of a while.
func (s *side) load(cell Cell, count int64, span time.Duration) raw.Load {
	if cell.Command.pops() && (count == 0 || count > s.reqs.space.keys) {
		count = s.reqs.space.keys // then every key lacks an element
	}
	if most := max(largeMost/int64(s.o.Rounds), 1); cell.Command == Set10K && (count == 0 || count > most) {
		count = most
	}
	return raw.Load{Requests: []raw.Requests{s.reqs}, Pipeline: cell.Pipeline, Count: count, Span: span}
}

// leave drops the connections of a cell.
func (s *side) leave() {
	if s.client != nil {
		s.client.Close()
		s.client = nil
	}
}

// resume makes the server ready for a turn.
func (s *side) resume(ctx context.Context, cell Cell) error {
	if err := s.proc.thaw(); err != nil {
		return err
	}
	if cell.Command.pops() {
		return s.refill(ctx)
	}
	return nil
}

// measure runs one round of a cell.
func (s *side) measure(ctx context.Context, cell Cell) (Sample, error) {
	if err := s.resume(ctx, cell); err != nil {
		return Sample{}, err
	}
	sample, err := metered(func() (Sample, error) {
		if s.o.Driver == RedisBenchmark {
			return s.o.redisBenchmark(ctx, "redis-benchmark", s.proc.addr(), cell, s.count(cell), s.o.ClientCore, "--threads", "1")
		}
		if count := s.count(cell); count > 0 {
			return s.drive(ctx, s.load(cell, count, 0))
		}
		return s.drive(ctx, s.load(cell, 0, s.o.Duration))
	}, s.proc.PID())
	if err != nil {
		return sample, errors.Join(err, s.proc.failure())
	}
	return sample, s.proc.freeze()
}

// drive sends a load with the raw client.
func (s *side) drive(ctx context.Context, l raw.Load) (Sample, error) {
	res, err := s.client.Send(ctx, l)
	if err != nil {
		return Sample{}, err
	}
	s.popped = res.Done
	s.hist.Merge(res.Hist)
	return rawSample(res), nil
}

// count is the number of requests of a round, 0 when time bounds it.
func (s *side) count(cell Cell) int64 {
	if cell.Pipeline == 1 {
		return s.o.Requests
	}
	return s.o.Requests * pipelinedMore
}

// finish ends a cell: it lets the server do what it put off, and sets the
// figures of the cell as a whole.
func (s *side) finish(ctx context.Context, cell *CellReport) error {
	s.leave()
	if err := s.proc.thaw(); err != nil {
		return err
	}
	later, err := s.settle(ctx)
	if err != nil {
		return err
	}
	var ops int64
	for _, sample := range cell.Samples {
		ops += sample.Operations
	}
	cell.Latency = load.Summarize(s.hist)
	cell.LaterPerOp = perOp(later+s.putOff, ops)
	s.putOff = 0
	if cell.RSS, err = proc.RSS(s.proc.PID()); err != nil {
		return errors.Join(err, s.proc.failure())
	}
	return s.proc.freeze()
}
