package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/internal/leftover"
	"github.com/rondokv/rondo/cluster/internal/sweep"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/stdx/parallel"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

const (
	sweepBackoff = 10 * time.Second // after an error
	sweepBatch   = 2000             // rows that one pass checks for each worker
	leastSweep   = 128              // rows that are worth another worker

	// sweepSkew is how early a replica expects the removal of a key, because the primary's clock may be ahead.
	sweepSkew = 250 * time.Millisecond
)

// Expirer removes expired keys and fields, on a standalone node and in a cluster alike. Reads never show them, so it only frees their space,
// corrects the counts and notifies clients. It also purges the leftover rows that writes report.
type Expirer struct {
	view       *view.View
	partitions partitionTable
	store      Store
	due        *dueFinder
	writer     backgroundWriter
	levels     *removalLevels
	delays     *expiryDelays
	log        *slog.Logger
	workers    int

	watch atomic.Pointer[ExpiryWatch]
	count atomic.Int64
	lag   atomic.Int64 // a time.Duration

	leftovers leftover.List

	turn chan struct{} // capacity 1: full during a pass. A mutex would not do, because a pass waits for other nodes

	// Used by the current pass only:
	pace     sweep.Pace
	lastPass time.Time // when the previous pass ended
	nextPass time.Time // when the next pass is due
}

// ExpiryWatch is notified of expired keys and fields. Only the key's primary notifies, when it has stored the removal. So each expiry is
// reported once, whichever node is the primary by then. The methods are called with a partition's mutex held and must not wait.
type ExpiryWatch interface {
	// KeyExpired reports that a key has expired.
	KeyExpired(key object.KeyRef)
	// FieldsExpired reports that one or more fields of a hash have expired. last says that the hash is gone with them.
	FieldsExpired(key object.KeyRef, last bool)
}

// Notify sets who is notified of expired keys and fields.
func (e *Expirer) Notify(w ExpiryWatch) { e.watch.Store(&w) }

// Count returns how many expired keys were removed since the start.
func (e *Expirer) Count() int64 { return e.count.Load() }

// Lag returns the age of the oldest expiry that the sweep has not reached, among the keys whose primary is this node.
func (e *Expirer) Lag() time.Duration { return time.Duration(e.lag.Load()) }

// Delay returns how long a client must wait after Node.Finish for each expiry that it has set. It is 0 unless clients set expiries faster than
// some member removes them.
func (e *Expirer) Delay() time.Duration { return e.delays.longest() }

// Delays reports whether Delay applies to a slot, because the sweep of one of its replicas is behind.
func (e *Expirer) Delays(slot object.Slot) bool { return e.delays.cover(slot) }

// HasLifetime reports whether a key expires even if it is written without an expiry. See Options.Lifetime.
func (e *Expirer) HasLifetime(name []byte) bool { return e.levels.hasLifetime(name) }

// run sweeps the store until ctx ends.
func (e *Expirer) run(ctx context.Context) {
	var searching sync.WaitGroup
	defer searching.Wait()
	searching.Go(func() { e.newSearch(&e.leftovers).Run(ctx) })
	timer := time.NewTimer(sweep.Interval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		e.turn <- struct{}{}
		begun := time.Now()
		pause := e.pass(ctx)
		pace := e.pace
		<-e.turn
		if purging := e.leftovers.Purge(ctx, e.view, e.writer.run); pause == 0 || purging && pause != sweepBackoff {
			pause = pace.Pause(time.Since(begun))
		}
		timer.Reset(pause)
	}
}

// pass removes a batch of expired keys and fields. It returns the time until the next pass; 0 if there is more to do. REQUIRES: the turn.
func (e *Expirer) pass(ctx context.Context) (pause time.Duration) {
	if !e.view.Clock.Confirmed() { // a guess deletes nothing
		return sweep.Interval
	}
	keys, more, err := e.due.find(e.view.Clock.Read().UnixMilli(), sweepBatch*e.workers)
	if err != nil {
		err = fmt.Errorf("find expired rows: %w", err)
	}
	removed, failed := e.sweep(ctx, keys)
	err = errors.Join(err, failed)
	result := e.due.measure()
	result.Removed += removed
	result.Elapsed, result.Failed = time.Since(e.lastPass), err != nil
	e.pace, e.lastPass = e.pace.After(result), time.Now()
	e.lag.Store(int64(result.Lag))
	e.delays.announce(e.pace.Delay())
	switch {
	case err != nil && ctx.Err() == nil:
		e.log.Error("expired keys not removed", "error", err)
		pause = sweepBackoff
	case len(keys) == 0 && !more && e.pace == (sweep.Pace{}):
		pause = sleep.UntilTick(sweep.Interval)
	case !more || result.Removed == 0 && !e.pace.Behind():
		pause = sweep.Interval
	}
	e.nextPass = e.lastPass.Add(pause)
	return pause
}

// catchUp runs a pass if one is due, so that expired keys are removed before live keys are evicted. It reports whether it has run a pass.
func (e *Expirer) catchUp() bool {
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	due := !time.Now().Before(e.nextPass)
	if due {
		e.pass(context.Background())
	}
	return due
}

func (e *Expirer) newSearch(list *leftover.List) *leftover.Search {
	return leftover.NewSearch(leftover.Options{
		View: e.view, Store: e.store, Logger: e.log, List: list, Mutex: func(i int) *sync.Mutex { return &e.partitions[i].mu },
	})
}

// sweep removes candidates, which are engine keys in ascending order. It returns how many rows it has removed.
func (e *Expirer) sweep(ctx context.Context, candidates [][]byte) (int, error) {
	parts := splitByKey(candidates, max(len(candidates)/e.workers+1, leastSweep))
	errs := make([]error, len(parts))
	var removed atomic.Int64
	parallel.Run(len(parts), func(i int) {
		var r removalRound
		errs[i] = e.sweepPart(ctx, &r, parts[i])
		removed.Add(int64(r.removed))
	})
	return int(removed.Load()), errors.Join(errs...)
}

// splitByKey cuts sorted rows into parts of some size. A part grows beyond that size to keep the rows of a key together.
func splitByKey(rows [][]byte, size int) (parts [][][]byte) {
	for len(rows) > 0 {
		n := min(size, len(rows))
		for n < len(rows) && object.KeyRowLen(rows[n]) > 0 && bytes.HasPrefix(rows[n-1], rows[n][:object.KeyRowLen(rows[n])]) {
			n++
		}
		parts, rows = append(parts, rows[:n]), rows[n:]
	}
	return parts
}

// removalRound is the removals of one worker in one pass.
type removalRound struct {
	calls   []*Call  // started, not finished
	sizes   []int    // how many rows each of the calls removes
	batches []stored // that have dropped covered expiries, and may not be durable
	removed int      // rows
}

// sweepPart removes one worker's candidates. A row that cannot be read does not stop the others.
func (e *Expirer) sweepPart(ctx context.Context, r *removalRound, candidates [][]byte) (first error) {
	unfetched := len(candidates)
	for len(candidates) > 0 && ctx.Err() == nil {
		if e.due.warmer.Tiered() && len(candidates) <= unfetched && e.view.Alone() {
			next := candidates[:min(len(candidates), warmAtOnce)]
			e.fetchElements(r, next)
			unfetched = len(candidates) - len(next)
		}
		some := nextOfOneKey(candidates)
		if err := e.remove(r, some); first == nil && !errors.Is(err, object.ErrUnreachable) {
			first = err
		}
		if candidates = candidates[len(some):]; len(r.calls) == e.pace.Calls() {
			r.finish(e.writer)
		}
	}
	r.finish(e.writer)
	return errors.Join(first, settleAll(r.batches))
}

// fetchElements downloads the elements that a standalone node removes with their keys, so that no partition is locked meanwhile.
func (e *Expirer) fetchElements(r *removalRound, candidates [][]byte) {
	if keys := e.due.drops(candidates, e.view.Clock.Read()); len(keys) > 0 {
		r.finish(e.writer) // clients' reads wait until the earlier removals are durable
		e.due.warmer.WaitForDrops(keys)
	}
}

// nextOfOneKey returns the first candidate if it is a key row, and else the first few fields of one key.
func nextOfOneKey(candidates [][]byte) [][]byte {
	owner, n := candidates[0][:object.KeyRowLen(candidates[0])], 1
	for len(owner) > 0 && n < min(len(candidates), dynamo.MaxExpiryFields) && bytes.HasPrefix(candidates[n], owner) {
		n++
	}
	return candidates[:n]
}

// remove starts the operation for a key row, or for fields of one key, if this node is the primary.
func (e *Expirer) remove(r *removalRound, rows [][]byte) error {
	rk, err := object.ParseRowKey(rows[0])
	if err != nil {
		return fmt.Errorf("key of an expired row: %w", err)
	}
	p, owner := e.partitions.of(rk.Slot), rows[0][:len(rows[0])-len(rk.Sub)]
	if rk.Database || !p.open.Load() {
		return nil
	}
	due := len(rows)
	rows, batches, err := p.dropCovered(owner, rk.Ref.DB, rows)
	if len(batches) > 0 {
		r.batches, r.removed = append(r.batches, batches...), r.removed+due-len(rows)
	}
	if err != nil || len(rows) == 0 || !e.view.IsPrimary(rk.Slot) {
		return err
	}
	op := &expiryOp{expirer: e, part: p}
	if op.Key[0] = rk.Ref; len(rk.Sub) > 0 {
		for _, row := range rows {
			op.Fields = append(op.Fields, row[len(owner):])
		}
	}
	r.calls = append(r.calls, e.writer.start(rk.Slot, op, e.levels.ofSweep(rk)))
	r.sizes = append(r.sizes, len(rows))
	return nil
}

// finish waits for the operations. The next pass finds again what has failed.
func (r *removalRound) finish(w backgroundWriter) {
	w.finish(r.calls)
	for i, c := range r.calls {
		if c.Err == nil {
			r.removed += r.sizes[i]
		}
	}
	clear(r.calls)
	r.calls, r.sizes = r.calls[:0], r.sizes[:0]
}

// expiryOp is a dynamo.ExpiryOp that notifies the ExpiryWatch.
type expiryOp struct {
	dynamo.ExpiryOp
	expirer *Expirer
	part    *partition
}

func (o *expiryOp) Needs() Needs { return Needs{Stored: o} }

func (*expiryOp) Outcome() Outcome { return Outcome{} }

// Stored implements dynamo.Storer.
func (o *expiryOp) Stored() {
	if e := o.expirer; len(o.Fields) > 0 {
		e.fieldsRemoved(o.part, o.Key[0])
	} else if o.Expired {
		e.keyExpired(o.Key[0])
	}
}

func (e *Expirer) keyExpired(key object.KeyRef) {
	e.count.Add(1)
	if w := e.watch.Load(); w != nil {
		(*w).KeyExpired(key)
	}
}

// fieldsRemoved notifies of the expired fields that the partition's current batch has removed from a key. A hash is gone as soon as a batch
// finds none of its fields alive. Later batches only remove what is left of it, and notify of nothing.
func (e *Expirer) fieldsRemoved(p *partition, key object.KeyRef) {
	if w, counts := e.watch.Load(), p.core.Ready().Counts; w != nil && len(counts) > 0 && counts[0].Before.Stored {
		(*w).FieldsExpired(key, !counts[0].After.Stored)
	}
}

// An expiry that a tombstone covers is no expiry to any operation, but the index would offer its row again and again. Each replica drops it by
// itself: what a tombstone covers is in no digest, and may leave the disk at once.

// dropCovered drops the covered expiries of a key row, or of fields of the key owner, and returns the other rows.
func (p *partition) dropCovered(owner []byte, db uint8, rows [][]byte) (left [][]byte, batches []stored, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open.Load() && p.core.Load.Unfinished() {
		return nil, nil, nil
	}
	if bytes.Equal(rows[0], owner) {
		// Only a flush covers the expiry of a key.
		if flush := p.tombstoneLocked(db); !flush.IsZero() && !flush.Before(p.node.prefetcher.warmer.HeadExpiry(owner).Stamp) {
			batches, err = p.rewriteLocked(owner, func(k *object.KeyState) bool { return k.Row.DropCoveredExpiry(k.Database) })
		}
		if len(batches) > 0 {
			rows = nil
		}
		return rows, batches, err
	}
	k, _, err := p.keyLocked(owner, db)
	clear := object.MaxOf(k.Database, k.Row.Tombstone)
	if err != nil || clear.IsZero() {
		return rows, nil, err
	}
	var writes []object.Write
	for _, key := range rows {
		var e object.ElementRow
		row, err := p.node.store.Get(nil, key)
		if err == nil && row != nil {
			err = e.DecodeRow(row)
		}
		switch rest := e.Under(clear); {
		case err != nil:
			return nil, nil, err
		case e.Key == nil: // it was removed or overwritten meanwhile
		case clear.Before(e.Key.Expiry.Stamp):
			left = append(left, key)
		case rest.IsZero():
			writes = append(writes, object.Write{Key: key})
		default:
			writes = append(writes, object.Write{Key: key, Row: rest.AppendRow(nil)})
		}
	}
	if len(writes) == 0 {
		return left, nil, nil
	}
	commit, err := p.node.books.storeLocked(p, inventory.Change{Writes: writes}, true)
	if err != nil {
		return nil, nil, err
	}
	return left, []stored{{part: p, commit: commit, batch: p.core.Batch(writes)}}, nil
}
