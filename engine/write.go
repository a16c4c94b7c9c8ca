package engine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/rowcache"
	"github.com/rondokv/rondo/engine/writebuffer"
)

// Apply makes the writes visible in one step and queues them for the log; Wait of the Commit returns when they are as
// durable as the policy says. Keys and rows are the caller's again when it returns. After an error nothing was stored.
// It may wait for room in the memtables (flushes fell behind), never for a sync.
//
// The rows of bundles (object.Bundler) become visible one by one before Apply returns. A crash still leaves all writes or none.
func (s *Store) Apply(ws []object.Write) (object.Commit, error) { return s.apply(ws, false, nil) }

// ApplyFreeing is Apply for writes that make the store smaller in the end though they carry rows (a delete writes a small
// row over a big one): they may use the room that DiskReserve keeps.
func (s *Store) ApplyFreeing(ws []object.Write) (object.Commit, error) {
	s.stats.freeing.Add(1)
	return s.apply(ws, true, nil)
}

func (s *Store) apply(ws []object.Write, freeing bool, steps stepFunc) (object.Commit, error) {
	if err := s.refuse(); err != nil {
		return nil, err
	}
	size, grows := writesSize(ws), false
	for i := range ws {
		if object.IsBundle(ws[i]) {
			return (&bundledBatch{store: s, steps: steps}).apply(ws, freeing)
		}
		grows = grows || ws[i].Row != nil
	}
	if size >= largeWrite {
		return s.applyLarge(ws, size, freeing || !grows, steps)
	}
	if err := s.admit(size, freeing || !grows); err != nil {
		return nil, err
	}
	return s.applyWithHeads(ws, size, steps)
}

func (s *Store) applyLarge(ws []object.Write, size int, freeing bool, steps stepFunc) (object.Commit, error) {
	space, err := s.reserve(size, freeing)
	if err != nil {
		return nil, err
	}
	defer space.release()
	defer space.use(size)
	return s.applyWithHeads(ws, size, steps)
}

// applyWithHeads stores admitted writes, and the heads of their key rows.
func (s *Store) applyWithHeads(ws []object.Write, size int, steps stepFunc) (object.Commit, error) {
	if !s.heads.mayChange(ws) {
		return s.applyAdmitted(ws, size, steps)
	}
	scratch := s.heads.borrowScratch()
	defer s.heads.returnScratch(scratch)
	all, err := s.heads.follow(scratch, ws)
	if err != nil {
		return nil, err
	}
	if len(all) > len(ws) {
		size = writesSize(all)
	}
	return s.applyAdmitted(all, size, steps)
}

func (s *Store) applyAdmitted(ws []object.Write, size int, steps stepFunc) (object.Commit, error) {
	s.deferred.announce(ws)
	buffered, removes := true, false
	for i := range ws {
		w := &ws[i]
		removes = removes || w.End != nil && layout.IsBuffered(w.Key)
		buffered = buffered && w.End == nil && (layout.IsBuffered(w.Key) || layout.IsRegister(w.Key)) && !isLong(*w) && !s.long.may(w.Key) && !s.copies.covers(w.Key)
	}
	s.stats.dead.Add(ws)
	if buffered {
		return s.commitBuffered(ws, size, steps)
	}
	if removes { // later it cannot wait
		if err := s.buffer.AwaitRoom(); err != nil {
			return nil, fmt.Errorf("engine: buffer rows: %w", err)
		}
	}
	return s.commitWrites(ws, size, steps)
}

// writesSize returns how many bytes one batch of all the writes would take.
func writesSize(ws []object.Write) int {
	size := batchOverhead
	for i := range ws {
		size += writeOverhead + len(ws[i].Key) + len(ws[i].Row) + len(ws[i].End)
	}
	return size
}

// batchSize is how many of the bytes of the writes go into their batch: long rows and data rows do not.
func batchSize(size int, ws []object.Write) int {
	for i := range ws {
		switch w := &ws[i]; {
		case isLong(*w):
			size += 2*(writeOverhead+layout.StubLen) + writeOverhead + len(w.Key) - len(w.Row)
		case layout.IsBuffered(w.Key):
			size -= len(w.Row)
		}
	}
	return size
}

// commitBuffered adds data rows and register rows to the write buffer.
func (s *Store) commitBuffered(ws []object.Write, size int, steps stepFunc) (object.Commit, error) {
	many, err := s.buffer.Write(nil, ws, false)
	if err != nil {
		return nil, fmt.Errorf("engine: buffer rows: %w", err)
	}
	steps.reached(stepBuffered)
	if many {
		if err := s.buffer.LogPending(); err != nil {
			return nil, fmt.Errorf("engine: apply: %w: %w", object.ErrMayBeStored, err)
		}
	}
	for i := range ws {
		s.note(ws[i].Key, ws[i].Row)
	}
	if !s.unmarked.Load() { // far cheaper than an atomic store
		s.unmarked.Store(true)
	}
	return s.join(size), nil
}

// commitWrites adds the writes to a batch, or to the write buffer, and hands the batch to Pebble.
func (s *Store) commitWrites(ws []object.Write, size int, steps stepFunc) (object.Commit, error) {
	b := s.db.NewBatchWithSize(batchSize(size, ws))
	object.Touch(b.Repr())
	long := longWrites{steps: steps, now: make(map[string]layout.PiecesNumber), rows: make([]object.Write, 0, len(ws))}
	var err error
	if slices.ContainsFunc(ws, layout.ChangesRegisters) {
		err = s.buffer.MoveRegisters()
	}
	if s.copies != nil && err == nil {
		var done func()
		done, err = s.copies.follow(b, ws)
		defer done()
	}
	for i := 0; i < len(ws) && err == nil; i++ {
		err = long.set(s, b, ws[i])
	}
	if err == nil {
		err = s.limitUnbuffered(b.Len())
	}
	steps.reached(stepBuilt)
	// A scan must not find a stub whose pieces are gone, and a drain must not give Pebble a row of a range after its removal.
	exclusive := long.removes || slices.ContainsFunc(long.gone, layout.IsBuffered)
	if err == nil && exclusive && !long.removes {
		err = s.buffer.AwaitRoom() // the drain that makes room needs the sorters
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("engine: build batch: %w", err), b.Close())
	}
	if exclusive {
		defer s.buffer.UnlockSorters(s.buffer.LockSorters(ws))
	}
	if err := errors.Join(s.publish(b, long.rows, exclusive, steps), b.Close()); err != nil {
		return nil, fmt.Errorf("engine: apply: %w: %w", object.ErrMayBeStored, err)
	}
	s.unmarked.Store(true)
	c := s.join(size)
	steps.reached(stepLogged)
	for _, key := range long.gone {
		s.long.add(key, -1)
	}
	for i := range ws {
		if w := &ws[i]; w.End == nil {
			s.note(w.Key, w.Row)
		} else if s.cache != nil {
			forgetRange(s.cache, w.Key, w.End)
		}
	}
	return c, nil
}

// publish makes a write visible: the batch in Pebble, and the data rows in the write buffer.
func (s *Store) publish(b *pebble.Batch, rows []object.Write, holdsSorters bool, steps stepFunc) error {
	if len(rows) == 0 {
		return s.buffer.ApplyBatch(b)
	}
	if _, err := s.buffer.Write(b, rows, holdsSorters); err != nil {
		return err
	}
	steps.reached(stepBuffered)
	return s.buffer.LogPending()
}

// forgetRange takes a range that was removed out of the row cache.
func forgetRange(cache *rowcache.Cache, lo, hi []byte) {
	if neverCached(lo, hi) {
		return
	}
	if row, ok := object.WholeElementRange(lo, hi); ok {
		cache.DropChildren(row)
	} else if layout.CoversSlots(lo, hi, 0, object.SlotCount) {
		cache.Clear() // at once, where DropRange looks at every entry
	} else {
		cache.DropRange(lo, hi)
	}
}

// neverCached reports whether [lo, hi) has only side rows, or only one key's rows of a kind that only scans read.
func neverCached(lo, hi []byte) bool {
	if object.IsSide(lo) {
		return bytes.Compare(hi, []byte{object.SpaceJournal + 1}) <= 0
	}
	n := object.KeyRowLen(lo)
	return !layout.FoundByKey(lo) && bytes.Compare(hi, append(lo[:n:n], lo[n]+1)) <= 0
}

// Sizes of Pebble's batch: its header, and kind plus two lengths a row.
const (
	batchOverhead = 12
	writeOverhead = 11
)

// note keeps what is in memory in step with a write that has just become visible.
func (s *Store) note(key, row []byte) {
	if object.IsSide(key) || object.InIndex(key) {
		return // only scans read it, and they do not look here
	}
	switch owner, deferred := object.CutDeferredKey(key); {
	case deferred && row != nil && s.cache != nil:
		s.cache.Forget(owner)
	case !s.caches(key):
	case row == nil:
		s.cache.Delete(key)
	default:
		s.cache.Update(key, row)
	}
}

// DropRange lets all rows in [lo, hi) go, at the cost of one small write, then stores the writes, all in one step: writes
// within the range stay.
func (s *Store) DropRange(lo, hi []byte, ws []object.Write) (object.Commit, error) {
	if err := s.refuse(); err != nil {
		return nil, err
	}
	ws, err := s.heads.follow(new(headScratch), append([]object.Write{{Key: lo, End: hi}}, ws...))
	if err != nil {
		return nil, err
	}
	size := writesSize(ws)
	if err := s.admit(size, true); err != nil {
		return nil, err
	}
	s.stats.dead.Add(ws)
	c, err := s.commitWrites(ws, size, nil)
	if err == nil && layout.CoversSlots(lo, hi, 0, object.SlotCount) {
		poke(s.emptied)
	}
	return c, err
}

func (s *Store) refuse() error {
	if err := s.latch.Err(); err != nil {
		return err
	}
	if s.closed.Load() {
		return ErrClosed
	}
	return nil
}

// join counts a batch of so many bytes and returns its commit.
func (s *Store) join(size int) object.Commit {
	s.stats.applies.Add(1)
	s.stats.bytesIn.Add(int64(size))
	return s.group.join()
}

// limitUnbuffered precedes a batch that bypasses the write buffer, as hints and the pieces of long rows do. Pebble replays such batches itself,
// and keeps them all in memory until it has opened. So a large memtable takes no more of them than a usual memtable.
func (s *Store) limitUnbuffered(bytes int) error {
	if s.opts.MemTableBytes <= DefaultMemTableBytes {
		return nil
	}
	n := s.unbuffered.Add(int64(bytes))
	if n <= DefaultMemTableBytes || s.canFlush() != nil || !s.unbuffered.CompareAndSwap(n, int64(bytes)) {
		return nil
	}
	if _, err := s.db.AsyncFlush(); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	return nil
}

// writeStep is a point in a write at which other goroutines can see part of its work, and at which a crash must be harmless.
type writeStep string

// The steps, in order. A write skips the steps that it does not need.
const (
	stepPieces   writeStep = "pieces"   // Pebble has another batch of the pieces of a long row
	stepBuilt    writeStep = "built"    // the write's batch is complete, and none of its rows is visible
	stepBuffered writeStep = "buffered" // the data rows are in the write buffer
	stepLogged   writeStep = "logged"   // Pebble has the write's batch
)

// stepFunc is called by the writing goroutine after each step, so that a crash test can stop the write there. It may be nil.
type stepFunc func(writeStep)

func (f stepFunc) reached(step writeStep) {
	if f != nil {
		f(step)
	}
}

// Writable returns nil while the store takes writes, else the reason for refusing them. ErrDiskFull, ErrNoFiles and ErrBacklog are temporary.
// It never waits.
func (s *Store) Writable() error {
	if err := s.refuse(); err != nil {
		return err
	}
	if err := s.fs.CanCreate(); err != nil {
		return err
	}
	return cmp.Or(s.disk.refuses(), s.gate.Refuses())
}

// canFlush reports why the whole write buffer cannot be flushed now. A manual compaction needs the same, because it may begin with a flush.
func (s *Store) canFlush() error { return cmp.Or(s.fs.CanCreate(), s.disk.admitFlush(0)) }

// admit refuses a write if there is no disk space, if no files can be created, or if level 0 cannot be compacted.
func (s *Store) admit(size int, freeing bool) error {
	err := s.fs.CanCreate() // deletes too: only new tables free room
	if err == nil && s.gate != nil {
		err = s.gate.Admit(freeing)
	}
	if err == nil {
		err = s.disk.admit(int64(size), freeing)
	}
	if err != nil {
		s.stats.refused.Add(1)
		s.refusal.tell(s.Writable())
	}
	return err
}

// refusal reports once that writes are refused, and once that they are accepted again.
type refusal struct {
	onWritable func(reason error)

	mu   sync.Mutex
	told bool // under mu: the refusal was reported
}

func (r *refusal) tell(reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if (reason != nil) == r.told {
		return
	}
	r.told = reason != nil
	r.onWritable(reason)
}

// WriteStalls shows when the writes of a store wait for flushes or compactions.
type WriteStalls struct{ Store *Store }

// Current returns how long writes have waited without any progress; 0 if none waits. It does not block.
func (w WriteStalls) Current() time.Duration {
	s := w.Store
	return max(s.buffer.Stall.Age(), s.pebbleStall.Age(), s.gate.StalledFor(), s.ceilingStall.age())
}

// ceilingGrace is how long a raise of the clock's ceiling may take before it is a stall. It is about half of the room that the clock has left.
const ceilingGrace = 400 * time.Millisecond

// ceilingStall times a raise of the clock's ceiling whose sync waits behind flushes or compactions. Writes get no stamps without the raise.
// A slow sync without such work is no stall, because it is the sign of a sick disk.
type ceilingStall struct {
	raise   writebuffer.Stall
	writers atomic.Int32 // flushes and compactions under way
	behind  atomic.Bool  // one of them has ended during the raise
}

func (c *ceilingStall) beginRaise() {
	c.behind.Store(false)
	c.raise.Begin()
}

func (c *ceilingStall) beginTables() { c.writers.Add(1) }

func (c *ceilingStall) endTables() {
	c.behind.Store(true)
	c.writers.Add(-1)
}

func (c *ceilingStall) age() time.Duration {
	if c.writers.Load() == 0 && !c.behind.Load() {
		return 0
	}
	return max(0, c.raise.Age()-ceilingGrace)
}
