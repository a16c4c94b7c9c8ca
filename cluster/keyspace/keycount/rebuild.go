package keycount

import (
	"context"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/upgrade"
)

const (
	// rebuildRetry is the pause after unreadable rows or a refused batch.
	rebuildRetry = time.Second
	// rebuildReport is how often a scan logs its progress.
	rebuildReport = 10 * time.Second
	// TidyInterval is the pause between two passes over the entries of removed fields.
	TidyInterval = time.Minute
)

// rebuilder does the background work of inventories: the scan after an upgrade, a restore or damage, and the removal of stale entries.
type rebuilder struct {
	*Counter
	counted func() // is called when all scans have ended
	yield   func()

	batch    inventory.Batch
	reported time.Time // zero unless a scan is under way
}

// Run does the background work until ctx ends. It calls counted when all scans have ended. tiered says that the store has a storage tier.
func (k *Counter) Run(ctx context.Context, tiered bool, counted func()) {
	r := &rebuilder{Counter: k, counted: counted, yield: k.o.Store.Background()}
	if tiered {
		_ = r.each(ctx, r.saveEmpty) // the next start tries again
	}
	for failed := false; ctx.Err() == nil; {
		pause, work, err := TidyInterval, r.work, r.pass(ctx)
		if err != nil {
			pause, work = rebuildRetry, nil
		}
		if err != nil && !failed && ctx.Err() == nil {
			r.o.Logger.Error("keys not counted yet", "error", err)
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
		r.o.Logger.Info("keys counted", "keys", r.o.Counts.Keys(0))
		r.counted()
	}
	if err := r.each(ctx, func(i int) (bool, error) { return false, r.measure(ctx, i) }); err != nil {
		return err
	}
	return r.each(ctx, r.tidySome)
}

// each repeats a step in each partition until it has no more to do. A partition that fails does not stop the others.
func (r *rebuilder) each(ctx context.Context, step func(partition int) (more bool, err error)) (failed error) {
	for i := 0; i < len(r.inventories); {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		more, err := step(i)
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
func (r *rebuilder) saveEmpty(i int) (more bool, err error) {
	defer r.lock(i)()
	if r.inventories[i].Unsaved() && !r.inventories[i].Scanning() {
		err = r.storeLocked(i, inventory.Change{Save: true})
	}
	return false, err
}

func (r *rebuilder) scanSome(i int) (more bool, err error) {
	defer r.lock(i)()
	if !r.inventories[i].Scanning() {
		return false, nil
	}
	if time.Since(r.reported) >= rebuildReport {
		r.reported = time.Now()
		done := (float64(i+1) - r.inventories[i].Remaining()) / float64(len(r.inventories))
		r.o.Logger.Info("building the counts and the expiry index", "percent", int(100*done))
	}
	if err := r.inventories[i].Scan(&r.batch); err != nil {
		return false, err
	}
	return true, r.storeStepLocked(i)
}

func (r *rebuilder) tidySome(i int) (more bool, err error) {
	unlock := r.lock(i)
	untidy := r.inventories[i].Untidy()
	unlock()
	if !untidy || len(r.work) > 0 { // scans come first
		return false, nil
	}
	entries, err := r.inventories[i].NextToTidy()
	if err != nil {
		return false, err
	}
	defer r.lock(i)()
	more = r.inventories[i].Tidy(&r.batch, entries)
	return more, r.storeStepLocked(i)
}

// storeStepLocked stores a step. Nobody waits for it: after a crash the step runs again.
func (r *rebuilder) storeStepLocked(i int) error {
	apply := r.o.Store.ApplyFreeing
	if r.batch.Due != inventory.Never { // a whole index could use up the reserve that deletes need
		apply = r.o.Store.Apply
	}
	if _, err := apply(r.batch.Writes); err != nil {
		return fmt.Errorf("store counts and expiry index: %w", err)
	}
	r.CommitLocked(i, r.inventories[i], &r.batch)
	return nil
}

// measure upgrades a partition in which the scan has met a collection without its size.
func (r *rebuilder) measure(ctx context.Context, i int) error {
	unlock := r.lock(i)
	core, open := r.o.Partition(i).Core()
	unsized := open && r.inventories[i].Unsized() && !core.Load.Unfinished()
	unlock()
	if !unsized {
		return nil
	}
	if err := r.ToUpgrade(ctx, i, r.yield).Upgrade(); err != nil {
		return err
	}
	defer r.lock(i)()
	return r.storeLocked(i, inventory.Change{Sized: true})
}

// ToUpgrade returns a partition for the steps of package upgrade. They call yield between their reads, and end with ctx.
func (k *Counter) ToUpgrade(ctx context.Context, partition int, yield func()) upgrade.Partition {
	return upgrade.Partition{
		Keys: k.o.Partition(partition), First: k.o.View.FirstSlot(partition), End: k.o.View.FirstSlot(partition + 1),
		Snapshot: k.o.Store.SnapshotSlot, Now: k.o.View.Clock.Read,
		ScanKeyRows: func(lo, hi []byte, fn func(object.RowKey, []byte, []byte) (bool, error)) error {
			return keyspace.ScanKeyRows(k.o.Store, lo, hi, fn)
		},
		Yield: func() error {
			yield()
			return ctx.Err()
		},
	}
}
