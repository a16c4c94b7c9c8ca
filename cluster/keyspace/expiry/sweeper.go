package expiry

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/readahead"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	sweepBackoff = 10 * time.Second // after an error
	leastSweep   = 128              // rows that are worth another worker

	// PassRows is how many rows one pass checks for each worker.
	PassRows = 2000
	// Skew is how early a replica expects the removal of a key, because the primary's clock may be ahead.
	Skew = 250 * time.Millisecond
)

// Store is the part of cluster.Store that this package uses.
type Store interface {
	object.Rows
	ApplyFreeing(ws []object.Write) (object.Commit, error)
	Background() (yield func())
}

// Partition is one partition of the node. RewriteLocked and StoreLocked change only this replica. Call their wait without the mutex: it
// returns when the change is durable, and is nil if nothing was stored.
type Partition interface {
	// Mutex returns the mutex that guards the partition's core and rows.
	Mutex() *sync.Mutex
	// Core returns the partition's core, and whether it has read its stored state. The call needs no mutex, and an open core stays open.
	Core() (core *dynamo.Partition, open bool)
	// KeyLocked reads a key row.
	KeyLocked(key []byte, db uint8) (k object.KeyState, found bool, err error)
	// RewriteLocked stores a key row again if change returns true.
	RewriteLocked(key []byte, change func(*object.KeyState) bool) (wait func() error, err error)
	// StoreLocked stores element rows as one batch.
	StoreLocked(ws []object.Write) (wait func() error, err error)
}

// Writer runs the writes of one goroutine. They take the same path as the writes of clients.
type Writer interface {
	// Start starts a write.
	Start(slot object.Slot, op request.Op, level quorum.Level)
	// Finish waits for the writes that were started since its last call. It then calls ended for each write, in their order.
	Finish(ended func(i int, err error))
}

// Options are the parameters of a Sweeper.
type Options struct {
	View      *view.View
	Store     Store
	Left      object.Rows // cluster.Store.Left
	Counts    *keyspace.Counts
	Warmer    *readahead.Warmer
	Asks      *ask.Exchange
	Logger    *slog.Logger
	Partition func(number int) Partition
	NewWriter func() Writer
	Workers   int // goroutines of one pass

	Policy func() evict.Policy // of eviction
	Rules  local.KeyRules
}

func (o *Options) partitionOf(slot object.Slot) Partition {
	return o.Partition(o.View.PartitionOf(slot))
}

func isOpen(p Partition) bool {
	_, open := p.Core()
	return open
}

// tombstoneOf returns the tombstone of a database. If it is unknown, it returns zero, which covers nothing.
func tombstoneOf(p Partition, db uint8) object.Stamp {
	p.Mutex().Lock()
	defer p.Mutex().Unlock()
	if core, open := p.Core(); open {
		return core.DatabaseTombstone(db)
	}
	return object.Stamp{}
}

// Sweeper removes the expired keys and fields of a node, and purges its leftover rows.
type Sweeper struct {
	Options
	Expirer   Expirer
	Finder    *Finder
	Levels    *Levels
	Delays    *Delays
	Leftovers Leftovers

	turn chan struct{} // capacity 1: full during a pass. A mutex would not do, because a pass waits for other nodes

	// Guarded by turn:
	pressure backpressure
	lastPass time.Time // when the previous pass ended
	nextPass time.Time // when the next pass is due
}

// NewSweeper returns a sweeper, and registers its handler with o.Asks.
func NewSweeper(o Options) *Sweeper {
	s := &Sweeper{Options: o, Delays: newDelays(o.View, o.Asks), turn: make(chan struct{}, 1)}
	s.Finder, s.Levels = newFinder(&s.Options), &Levels{o: &s.Options}
	s.Expirer.levels, s.Expirer.delays = s.Levels, s.Delays
	return s
}

// Lock waits until no pass is running, and holds up further passes until Unlock.
func (s *Sweeper) Lock() { s.turn <- struct{}{} }

// Unlock lets the next pass run.
func (s *Sweeper) Unlock() { <-s.turn }

// Run sweeps the store until ctx ends.
func (s *Sweeper) Run(ctx context.Context) {
	var searching sync.WaitGroup
	defer searching.Wait()
	searching.Go(func() { NewLeftoverSearch(&s.Options, &s.Leftovers).Run(ctx) })
	timer := time.NewTimer(Interval)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		s.Lock()
		begun := time.Now()
		pause := s.Pass(ctx)
		pressure := s.pressure
		s.Unlock()
		if purging := s.Leftovers.purge(ctx, &s.Options); pause == 0 || purging && pause != sweepBackoff {
			pause = pressure.pause(time.Since(begun))
		}
		timer.Reset(pause)
	}
}

// Pass removes a batch of expired keys and fields. It returns the time until the next pass; 0 if there is more to do. REQUIRES: Lock.
func (s *Sweeper) Pass(ctx context.Context) (pause time.Duration) {
	if !s.View.Clock.Confirmed() { // a guess deletes nothing
		return Interval
	}
	keys, more, err := s.Finder.Find(s.View.Clock.Read().UnixMilli(), PassRows*s.Workers)
	if err != nil {
		err = fmt.Errorf("find expired rows: %w", err)
	}
	removed, failed := s.Remove(ctx, keys)
	err = errors.Join(err, failed)
	result := s.Finder.measure()
	result.Removed += removed
	result.Elapsed, result.Failed = time.Since(s.lastPass), err != nil
	s.pressure, s.lastPass = s.pressure.after(result), time.Now()
	s.Expirer.lag.Store(int64(result.Lag))
	s.Delays.Announce(s.pressure.delay())
	switch {
	case err != nil && ctx.Err() == nil:
		s.Logger.Error("expired keys not removed", "error", err)
		pause = sweepBackoff
	case len(keys) == 0 && !more && s.pressure == (backpressure{}):
		pause = stdx.UntilTick(Interval)
	case !more || result.Removed == 0 && !s.pressure.behind:
		pause = Interval
	}
	s.nextPass = s.lastPass.Add(pause)
	return pause
}

// CatchUp runs a pass if one is due, so that expired keys are removed before live keys are evicted. It reports whether it has run a pass.
func (s *Sweeper) CatchUp() bool {
	s.Lock()
	defer s.Unlock()
	due := !time.Now().Before(s.nextPass)
	if due {
		s.Pass(context.Background())
	}
	return due
}

// Remove removes the candidates that have expired, and returns their number. Candidates are engine keys in ascending order. REQUIRES: Lock.
func (s *Sweeper) Remove(ctx context.Context, candidates [][]byte) (int, error) {
	parts := splitByKey(candidates, max(len(candidates)/s.Workers+1, leastSweep))
	errs := make([]error, len(parts))
	var removed atomic.Int64
	stdx.Parallel(len(parts), func(i int) {
		r := removals{writer: s.NewWriter()}
		errs[i] = s.removePart(ctx, &r, parts[i])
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

// removals is the work of one worker in one pass.
type removals struct {
	writer  Writer
	sizes   []int          // how many rows each unfinished write removes
	waits   []func() error // for the batches of dropCovered
	removed int            // rows
}

// finish waits for the writes. The next pass finds the rows of a failed write again.
func (r *removals) finish() {
	r.writer.Finish(func(i int, err error) {
		if err == nil {
			r.removed += r.sizes[i]
		}
	})
	r.sizes = r.sizes[:0]
}

// removePart removes one worker's candidates. A row that cannot be read does not stop the others.
func (s *Sweeper) removePart(ctx context.Context, r *removals, candidates [][]byte) (first error) {
	unfetched := len(candidates)
	for len(candidates) > 0 && ctx.Err() == nil {
		if s.Warmer.Tiered() && len(candidates) <= unfetched && s.View.Alone() {
			next := candidates[:min(len(candidates), warmAtOnce)]
			s.fetchElements(r, next)
			unfetched = len(candidates) - len(next)
		}
		some, continued := nextOfOneKey(candidates)
		if err := s.start(r, some, continued); first == nil && !errors.Is(err, object.ErrUnreachable) {
			first = err
		}
		if candidates = candidates[len(some):]; len(r.sizes) == s.pressure.calls() {
			r.finish()
		}
	}
	r.finish()
	var notDurable error
	for _, wait := range r.waits {
		notDurable = cmp.Or(notDurable, wait())
	}
	return errors.Join(first, notDurable)
}

// fetchElements downloads the elements that a standalone node removes with their keys, so that no partition is locked meanwhile.
func (s *Sweeper) fetchElements(r *removals, candidates [][]byte) {
	if keys := s.Finder.drops(candidates, s.View.Clock.Read()); len(keys) > 0 {
		r.finish() // clients' reads wait until the earlier removals are durable
		s.Warmer.WaitForDrops(keys)
	}
}

// nextOfOneKey returns the first candidate if it is a key row, and else the first few fields of one key. continued says that the key has more.
func nextOfOneKey(candidates [][]byte) (some [][]byte, continued bool) {
	owner, n := candidates[0][:object.KeyRowLen(candidates[0])], 1
	for len(owner) > 0 && n < min(len(candidates), request.MaxExpiryFields) && bytes.HasPrefix(candidates[n], owner) {
		n++
	}
	return candidates[:n], len(owner) > 0 && n < len(candidates) && bytes.HasPrefix(candidates[n], owner)
}

// start starts the operation for a key row, or for fields of one key, if this node is the primary.
func (s *Sweeper) start(r *removals, rows [][]byte, continued bool) error {
	rk, err := object.ParseRowKey(rows[0])
	if err != nil {
		return fmt.Errorf("key of an expired row: %w", err)
	}
	p, owner := s.partitionOf(rk.Slot), rows[0][:len(rows[0])-len(rk.Sub)]
	if rk.Database || !isOpen(p) {
		return nil
	}
	due := len(rows)
	rows, wait, err := s.dropCovered(p, owner, rk.Ref.DB, rows)
	if wait != nil {
		r.waits, r.removed = append(r.waits, wait), r.removed+due-len(rows)
	}
	if err != nil || len(rows) == 0 || !s.View.IsPrimary(rk.Slot) {
		return err
	}
	op := &Op{ExpiryOp: request.ExpiryOp{Continued: continued}, sweeper: s, slot: rk.Slot}
	if op.Key[0] = rk.Ref; len(rk.Sub) > 0 {
		for _, row := range rows {
			op.Fields = append(op.Fields, row[len(owner):])
		}
	}
	r.writer.Start(rk.Slot, op, s.Levels.OfSweep(rk))
	r.sizes = append(r.sizes, len(rows))
	return nil
}

// Op is the write that removes an expired key, or expired fields of one key. It is a request.ExpiryOp that reports its removal.
type Op struct {
	request.ExpiryOp
	sweeper *Sweeper
	slot    object.Slot
	order   object.WriteOrder // of the latest evaluation
}

// Eval implements request.Op.
func (o *Op) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.order = in.WriteOrder()
	o.ExpiryOp.Eval(in, v, m)
}

// Needs implements request.Op.
func (o *Op) Needs() request.Needs {
	needs := o.ExpiryOp.Needs()
	needs.Stored, needs.Events = o, o
	return needs
}

// Author implements request.Storer.
func (*Op) Author() (author any, sole [][]byte) { return nil, nil }

// Stored implements request.Storer.
func (o *Op) Stored() {
	if len(o.Fields) > 0 {
		o.sweeper.FieldsRemoved(o.slot, o.Key[0], o.order)
	} else if o.Expired {
		o.sweeper.KeyRemoved(o.Key[0], o.order)
	}
}

// KeyRemoved counts an expired key whose removal is stored, and reports it.
func (s *Sweeper) KeyRemoved(key object.KeyRef, order object.WriteOrder) {
	s.Expirer.count.Add(1)
	s.Report(Removal{Key: key, Cause: KeyExpired, Order: order})
}

// Report passes a stored removal to the function of NotifyRemovals.
func (s *Sweeper) Report(r Removal) {
	if fn := s.Expirer.removals.Load(); fn != nil {
		(*fn)(r)
	}
}

// FieldsRemoved reports the expired fields that the partition's current batch has removed from a key. A hash is gone as soon as a
// batch finds none of its fields alive. Later batches only remove its remaining rows, and notify nobody. REQUIRES: the partition's mutex.
func (s *Sweeper) FieldsRemoved(slot object.Slot, key object.KeyRef, order object.WriteOrder) {
	core, _ := s.partitionOf(slot).Core()
	counts := core.Ready().Counts
	if len(counts) == 0 || !counts[0].Before.Stored {
		return
	}
	cause := FieldsExpired
	if !counts[0].After.Stored {
		cause = LastFieldsExpired
	}
	s.Report(Removal{Key: key, Cause: cause, Order: order})
}

// dropCovered drops the expiries that a tombstone covers, of a key row or of fields of the key owner. It returns the other rows.
//
// Operations ignore such an expiry, but the index would offer its row again and again. Each replica drops it by itself, since digests
// leave out whatever a tombstone covers. REQUIRES: the partition is open.
func (s *Sweeper) dropCovered(p Partition, owner []byte, db uint8, rows [][]byte) (left [][]byte, wait func() error, err error) {
	p.Mutex().Lock()
	defer p.Mutex().Unlock()
	core, _ := p.Core()
	if core.Load.Unfinished() {
		return nil, nil, nil
	}
	if bytes.Equal(rows[0], owner) {
		// Only a flush covers the expiry of a key.
		if flush := core.DatabaseTombstone(db); !flush.IsZero() && !flush.Before(s.Warmer.HeadExpiry(owner).Stamp) {
			wait, err = p.RewriteLocked(owner, func(k *object.KeyState) bool { return k.Row.DropCoveredExpiry(k.Database) })
		}
		if wait != nil {
			rows = nil
		}
		return rows, wait, err
	}
	k, _, err := p.KeyLocked(owner, db)
	clear := object.MaxOf(k.Database, k.Row.Tombstone)
	if err != nil || clear.IsZero() {
		return rows, nil, err
	}
	var writes []object.Write
	for _, key := range rows {
		var e object.ElementRow
		row, err := s.Store.Get(nil, key)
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
	if len(writes) > 0 {
		wait, err = p.StoreLocked(writes)
	}
	return left, wait, err
}
