package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/internal/inventory"
)

const (
	// rebuildRetry is the pause after unreadable rows or a refused batch.
	rebuildRetry = time.Second
	// rebuildReport is how often a scan logs its progress.
	rebuildReport = 10 * time.Second
	// tidyInterval is the pause between two passes over the entries of removed fields.
	tidyInterval = time.Minute
)

// rebuilder does the background work of inventories: the scan after an upgrade, a restore or damage, and the removal of stale entries.
type rebuilder struct {
	books   *bookkeeper
	counted func() // is called when all scans have ended
	yield   func()
	tiered  bool

	batch    inventory.Batch
	reported time.Time // zero unless a scan is under way
}

// run works until ctx ends.
func (r *rebuilder) run(ctx context.Context) {
	if r.tiered {
		_ = r.each(ctx, r.saveEmpty) // the next start tries again
	}
	for failed := false; ctx.Err() == nil; {
		pause, work, err := tidyInterval, r.books.work, r.pass(ctx)
		if err != nil {
			pause, work = rebuildRetry, nil
		}
		if err != nil && !failed && ctx.Err() == nil {
			r.books.log.Error("keys not counted yet", "error", err)
		}
		failed = err != nil
		select {
		case <-ctx.Done():
		case <-work:
		case <-time.After(pause):
		}
	}
}

func (r *rebuilder) pass(ctx context.Context) error {
	if err := r.each(ctx, r.scanSome); err != nil {
		return err
	}
	if !r.reported.IsZero() {
		r.reported = time.Time{}
		r.books.log.Info("keys counted", "keys", r.books.counts.Keys(0))
		r.counted()
	}
	if err := r.each(ctx, func(p *partition) (bool, error) { return false, r.measure(ctx, p) }); err != nil {
		return err
	}
	return r.each(ctx, r.tidySome)
}

// each repeats a step in each partition until it has no more to do. A partition that fails does not stop the others.
func (r *rebuilder) each(ctx context.Context, step func(*partition) (more bool, err error)) (failed error) {
	for i := 0; i < len(r.books.partitions); {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		more, err := step(&r.books.partitions[i])
		if err != nil {
			failed = fmt.Errorf("partition %d: %w", i, err)
		}
		if more && err == nil {
			r.yield()
		} else {
			i++
		}
	}
	return failed
}

// saveEmpty stores the inventory of a partition that was never written. Otherwise each start would search the storage tier for its rows.
func (r *rebuilder) saveEmpty(p *partition) (more bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.inventory.Unsaved() && !p.inventory.Scanning() {
		_, err = r.books.storeLocked(p, inventory.Change{Save: true}, false)
	}
	return false, err
}

func (r *rebuilder) scanSome(p *partition) (more bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.inventory.Scanning() {
		return false, nil
	}
	if time.Since(r.reported) >= rebuildReport {
		r.reported = time.Now()
		done := (float64(p.number+1) - p.inventory.Remaining()) / float64(len(r.books.partitions))
		r.books.log.Info("building the counts and the expiry index", "percent", int(100*done))
	}
	if err := p.inventory.Scan(&r.batch); err != nil {
		return false, err
	}
	return true, r.storeLocked(p)
}

func (r *rebuilder) tidySome(p *partition) (more bool, err error) {
	p.mu.Lock()
	untidy := p.inventory.Untidy()
	p.mu.Unlock()
	if !untidy || len(r.books.work) > 0 { // scans come first
		return false, nil
	}
	entries, err := p.inventory.NextToTidy()
	if err != nil {
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	more = p.inventory.Tidy(&r.batch, entries)
	return more, r.storeLocked(p)
}

// storeLocked stores a step. Nobody waits for it: after a crash the step runs again.
func (r *rebuilder) storeLocked(p *partition) error {
	apply := r.books.store.ApplyFreeing
	if r.batch.Due != inventory.Never { // a whole index could use up the reserve that deletes need
		apply = r.books.store.Apply
	}
	if _, err := apply(r.batch.Writes); err != nil {
		return fmt.Errorf("store counts and expiry index: %w", err)
	}
	r.books.commitLocked(p, &r.batch)
	return nil
}

// measure completes the sizes that store formats 1 to 3 lack.
func (r *rebuilder) measure(ctx context.Context, p *partition) error {
	p.mu.Lock()
	unsized := p.open.Load() && p.inventory.Unsized() && !p.core.Load.Unfinished()
	p.mu.Unlock()
	if !unsized {
		return nil
	}
	if err := p.measureAll(ctx, r.yield); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err := r.books.storeLocked(p, inventory.Change{Sized: true}, true)
	return err
}
