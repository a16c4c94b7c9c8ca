package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// profile goes through the cells again, from a new server on, and takes a CPU profile of each. It comes after all rounds because
// its load would give this server other data than the others have.
func (s *side) profile(ctx context.Context, cells []CellReport) (all []ProfileReport, err error) {
	if err := os.MkdirAll(s.o.Profile, 0o755); err != nil {
		return nil, fmt.Errorf("profiles: %w", err)
	}
	if err := s.renew(ctx); err != nil {
		return nil, err
	}
	for _, c := range cells {
		if c.Unknown {
			continue
		}
		p, err := s.profileCell(ctx, c.Cell)
		if err != nil {
			return all, fmt.Errorf("profile of %s: %w", c.Cell, errors.Join(err, s.proc.failure()))
		}
		s.o.logf("%-12s %-12s profiled", s.server.Name, c.Cell)
		all = append(all, p)
	}
	return all, nil
}

func (s *side) profileCell(ctx context.Context, cell Cell) (ProfileReport, error) {
	file := filepath.Join(s.o.Profile, fmt.Sprintf("%s-%d-%s.pprof", cell.Command, cell.Pipeline, fileName(s.server.Name)))
	p := ProfileReport{ClusterCell: ClusterCell{Cell: cell}, Server: s.server.Name, Files: []string{file}}
	if err := s.enter(ctx, cell); err != nil {
		return p, err
	}
	if err := s.resume(ctx, cell); err != nil {
		return p, err
	}
	m, err := startMeter(s.proc.PID())
	if err != nil {
		return p, err
	}
	span := min(max((time.Duration(s.o.Rounds)*s.o.Duration).Round(time.Second), time.Second), profileSpan)
	var fetching sync.WaitGroup
	var fetchErr error
	fetching.Go(func() { fetchErr = fetchProfile(ctx, s.proc.admin, file, span) })
	res, err := s.client.run(ctx, s.load(cell, 0, span))
	fetching.Wait()
	s.popped = res.done
	sample := Sample{Operations: res.done}
	if err := errors.Join(err, res.check(), fetchErr, m.read(&sample)); err != nil {
		return p, err
	}
	p.CPUPerOp = sample.CPUPerOp
	p.read(ctx)
	return p, s.finish(ctx, &CellReport{})
}
