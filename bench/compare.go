package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
	"github.com/rondokv/rondo/internal/proc"
)

// Compare starts all servers, fills their key spaces, and measures cell by
// cell: in each round every server has one turn, in the opposite order every
// other round (A B, B A, A B...), and all but the one whose turn it is are
// frozen. It writes the table to out, and the whole as JSON to o.JSONPath.
//
// Turns are short and close together because machines change under a
// benchmark: on virtual ones the host moves the two cores between places that
// share a cache and places that do not, every few seconds, and the kernel's
// part of a request then doubles or halves. A ratio is therefore taken within
// each round, and the median over the rounds is reported.
//
// Cancelling ctx stops all servers and returns the context's error. On any other
// failure the servers' logs are kept and the error names them.
func Compare(ctx context.Context, o CompareOptions, out io.Writer) (CompareReport, error) {
	r, err := InWorkDir(ctx, o.withDefaults(), o.TempDir, compare)
	if err != nil {
		return r, err
	}
	return r, o.publish(r, out)
}

func compare(ctx context.Context, o CompareOptions, work string) (r CompareReport, err error) {
	r = newCompareReport(o)
	if o.ClientCore >= 0 {
		restore, err := proc.PinSelf(o.ClientCore, 1)
		if err != nil {
			return r, err
		}
		defer restore()
	}
	pool := load.NewPool(load.Options{Seed: seed, ValueMax: max(o.ValueSize, largeSize)})
	sides := make([]*side, len(o.Servers))
	for i, s := range o.Servers {
		sides[i] = &side{Host: NewHost(work, i, s), o: &o, pool: pool, loaded: map[string]bool{}}
	}
	defer func() {
		for _, s := range sides {
			err = errors.Join(err, s.end())
		}
	}()
	for i, s := range sides {
		if err := s.start(ctx); err != nil {
			return r, fmt.Errorf("%s: %w", s.server.Name, err)
		}
		r.Servers[i].Version = s.version
	}
	for j := range o.Cells {
		if err := compareCell(ctx, sides, r.Servers, j); err != nil {
			return r, err
		}
	}
	r.finish()
	for i, s := range sides {
		if o.Profile == "" || !s.server.Profiles {
			continue
		}
		profiles, err := s.profile(ctx, r.Servers[i].Cells)
		if err != nil {
			return r, fmt.Errorf("%s: %w", s.server.Name, err)
		}
		r.Profiles = append(r.Profiles, profiles...)
	}
	return r, nil
}

// Turns is the order in which so many servers have their turns in a round: the opposite one every other round.
func Turns(servers, round int) []int {
	order := make([]int, servers)
	for i := range order {
		order[i] = i
	}
	if round%2 == 1 {
		slices.Reverse(order)
	}
	return order
}

// compareCell runs all rounds of cell j. A server that does not know its command, such as an earlier build, has no turns.
func compareCell(ctx context.Context, sides []*side, reports []ServerReport, j int) error {
	o, cell := sides[0].o, sides[0].o.Cells[j]
	each := func(round int, what func(s *side, c *CellReport) error) error {
		for _, i := range Turns(len(sides), round) {
			c := &reports[i].Cells[j]
			if c.Unknown {
				continue
			}
			if err := what(sides[i], c); err != nil {
				return fmt.Errorf("%s: %s: %w", sides[i].server.Name, cell, err)
			}
		}
		return nil
	}
	err := each(0, func(s *side, c *CellReport) error {
		err := s.enter(ctx, cell)
		if errors.Is(err, raw.ErrUnknownCommand) {
			c.Unknown = true
			logf(o.Progress, "%-12s %-12s is a command that it does not know", s.server.Name, cell)
			return s.skip()
		}
		return err
	})
	if err != nil {
		return err
	}
	for round := range o.Rounds {
		err := each(round, func(s *side, c *CellReport) error {
			sample, err := s.measure(ctx, cell)
			c.Samples = append(c.Samples, sample)
			return err
		})
		if err != nil {
			return err
		}
	}
	return each(0, func(s *side, c *CellReport) error {
		if err := s.finish(ctx, c); err != nil {
			return err
		}
		m := medianSample(c.Samples)
		logf(o.Progress, "%-12s %-12s %9.0f ops/s  %6.2f us CPU/op  p99 %s ms", s.server.Name, cell, m.Throughput, m.CPUPerOp, load.Millis(m.Latency.P99))
		return nil
	})
}
