package bench

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/proc"
)

const (
	// fillDepth is the pipeline that fills the key space.
	fillDepth = 32
	// pipelinedMore is how many more requests a pipelined cell gets.
	pipelinedMore = 4
)

// side is one server of a comparison.
type side struct {
	host
	o       *CompareOptions
	pool    []byte
	client  *rawClient // of the cell under way; nil with redis-benchmark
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
	if err := s.launch(ctx, s.o.ServerCore, s.o.StartTimeout); err != nil {
		return err
	}
	if err := s.fill(ctx); err != nil {
		return fmt.Errorf("load: %w", err)
	}
	if _, err := s.settle(ctx); err != nil {
		return err
	}
	return s.proc.freeze()
}

// end stops the server. The data goes; the log stays, for the caller to keep or
// remove.
func (s *side) end() error {
	s.leave()
	return s.host.end()
}

// fill sets every key once, so that no GET misses.
func (s *side) fill(ctx context.Context) error {
	client, err := dialRaw([]string{s.proc.addr}, s.o.Clients)
	if err != nil {
		return err
	}
	defer client.close()
	reqs := newRequests(Set, *s.o, s.pool)
	reqs.ordered = true
	res, err := client.run(ctx, rawLoad{requests: []*requests{reqs}, pipeline: fillDepth, count: s.o.Keys})
	if err != nil {
		return errors.Join(err, s.proc.failure())
	}
	s.o.logf("%-12s loaded %d keys in %.1f s", s.server.Name, s.o.Keys, res.elapsed.Seconds())
	return res.check()
}

// errReplies is wrapped when the server answered what spoils a measurement.
var errReplies = errors.New("replies spoil the measurement")

// movedShare is one in how many replies may send the client to another node: a cluster tells each connection once when it takes a
// node for dead, or for alive again.
const movedShare = 500

// errUnknownCommand is wrapped when the server is too old for a cell.
var errUnknownCommand = errors.New("unknown command")

// check makes an error, a missing key or a wrong reply a failure: such replies cost a
// server less than the real ones.
func (r rawResult) check() error {
	switch {
	case strings.HasPrefix(r.firstText, "-ERR unknown command"): // the protocol tells no other way
		return fmt.Errorf("%w: %s", errUnknownCommand, r.firstText)
	case r.errors > r.moved:
		return fmt.Errorf("%w: %d of %d are errors, the first: %s", errReplies, r.errors, r.done, r.firstText)
	case r.moved > r.done/movedShare:
		return fmt.Errorf("%w: %d of %d send the client to another node", errReplies, r.moved, r.done)
	}
	if r.misses > 0 {
		return fmt.Errorf("%w: %d of %d are nil: keys are missing, or not new", errReplies, r.misses, r.done)
	}
	if r.wrong > 0 {
		return fmt.Errorf("%w: %d of %d are not what the cell expects, the first: %q", errReplies, r.wrong, r.done, r.wrongText)
	}
	return nil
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
	if s.client, err = dialRaw([]string{s.proc.addr}, s.o.Clients); err != nil {
		return err
	}
	switch {
	case s.reqs == nil || s.reqs.command != cell.Command: // otherwise they go on, so that new keys stay new
		s.reqs, s.popped = newRequests(cell.Command, *s.o, s.pool), 0
	case cell.Command.pops():
		if err := s.refill(ctx); err != nil {
			return errors.Join(err, s.proc.failure())
		}
		s.popped, s.putOff = 0, 0
	}
	if err := s.prepare(ctx, cell.Command); err != nil {
		return errors.Join(err, s.proc.failure())
	}
	if s.o.WarmUp > 0 {
		res, err := s.client.run(ctx, s.load(cell, 0, s.o.WarmUp))
		if err = errors.Join(err, res.check()); err != nil {
			return errors.Join(err, s.proc.failure())
		}
		s.popped = res.done
	}
	return s.proc.freeze()
}

// skip leaves a cell that the server does not know.
func (s *side) skip() error {
	s.leave()
	return s.proc.freeze()
}

// load is so many requests of a cell, or those of a while.
func (s *side) load(cell Cell, count int64, span time.Duration) rawLoad {
	if cell.Command.pops() && (count == 0 || count > s.reqs.keys) {
		count = s.reqs.keys // then every key lacks an element
	}
	if most := max(largeMost/int64(s.o.Rounds), 1); cell.Command == Set10K && (count == 0 || count > most) {
		count = most
	}
	return rawLoad{requests: []*requests{s.reqs}, pipeline: cell.Pipeline, count: count, span: span}
}

// leave drops the connections of a cell.
func (s *side) leave() {
	if s.client != nil {
		s.client.close()
		s.client = nil
	}
}

// resume makes the server ready for a turn.
func (s *side) resume(ctx context.Context, cell Cell) error {
	if err := s.proc.thaw(); err != nil {
		return err
	}
	if cell.Command.pops() {
		return errors.Join(s.refill(ctx), s.proc.failure())
	}
	return nil
}

// measure runs one round of a cell.
func (s *side) measure(ctx context.Context, cell Cell) (Sample, error) {
	if err := s.resume(ctx, cell); err != nil {
		return Sample{}, err
	}
	drive := s.drive
	if s.o.Driver == RedisBenchmark {
		drive = s.driveRedisBenchmark
	}
	sample, err := drive(ctx, cell)
	if err != nil {
		return sample, errors.Join(err, s.proc.failure())
	}
	return sample, s.proc.freeze()
}

// drive runs one round of a cell with the raw client.
func (s *side) drive(ctx context.Context, cell Cell) (Sample, error) {
	m, err := startMeter(s.proc.PID())
	if err != nil {
		return Sample{}, err
	}
	count, span := s.count(cell), time.Duration(0)
	if count == 0 {
		span = s.o.Duration
	}
	res, err := s.client.run(ctx, s.load(cell, count, span))
	if err != nil {
		return Sample{}, err
	}
	s.popped = res.done
	sample := res.sample()
	if err := m.read(&sample); err != nil {
		return sample, err
	}
	s.hist.Merge(res.hist)
	return sample, res.check()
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
