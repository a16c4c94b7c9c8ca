package writebuffer

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/rondokv/rondo/engine/layout"
)

// pendingLog has entries of the write buffer that are on their way to Pebble's log: those of many writes go there as one batch, when somebody
// waits for one of them, when there are many, and before any other batch.
//
// Invariants:
//
//   - A write with data rows is added here as a whole, with its hints, states and changes to long rows, before the mutexes of its parts are
//     released and its rows become visible. So no drain can give Pebble one of its rows before the log has all of the write.
//   - Writes are in the log in the order in which they became visible. So next is taken, and given to Pebble, with order held.
type pendingLog struct {
	order sync.Mutex    // before the mutex of the write buffer
	next  *pebble.Batch // under the mutex of the write buffer, nil: none
	spare *pebble.Batch // under the mutex of the write buffer
}

// mostPending is about how many bytes of entries are kept back.
const mostPending = 256 << 10

// batchLocked returns the batch that takes what is pending.
func (p *pendingLog) batchLocked(db *pebble.DB) *pebble.Batch {
	if p.next == nil {
		p.next, p.spare = p.spare, nil
	}
	if p.next == nil {
		p.next = db.NewBatchWithSize(batchrepr.HeaderLen + 4<<10)
	}
	return p.next
}

// addLocked adds an entry, and reports whether there are many.
func (p *pendingLog) addLocked(db *pebble.DB, entry []byte) (many bool, err error) {
	b := p.batchLocked(db)
	err = b.LogData(entry, nil)
	return b.Len() >= mostPending, err
}

// takePending takes the pending entries out; nil: there are none. REQUIRES: order is held until Pebble has them.
func (w *Buffer) takePending() *pebble.Batch {
	w.mu.Lock()
	defer w.mu.Unlock()
	b := w.pending.next
	w.pending.next = nil
	return b
}

// recycleBatch keeps a batch that Pebble has done with for the next entries.
func (w *Buffer) recycleBatch(b *pebble.Batch) error {
	if b.Len() > 2*mostPending {
		return b.Close()
	}
	b.Reset()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending.spare != nil {
		return b.Close()
	}
	w.pending.spare = b
	return nil
}

// LogPending hands the pending entries to Pebble's log, and does not wait until they are written.
func (w *Buffer) LogPending() error {
	if err := w.Latch.Err(); err != nil { // Pebble may stand with its locks held
		return err
	}
	w.pending.order.Lock()
	defer w.pending.order.Unlock()
	b := w.takePending()
	if b == nil {
		return nil
	}
	if err := w.DB.Apply(b, pebble.NoSync); err != nil {
		return w.Latch.Fail("log", err)
	}
	return w.recycleBatch(b)
}

// Commit commits the pending entries and all earlier records, as durably as the store's policy says. With hard it syncs the log
// under every policy.
func (w *Buffer) Commit(hard bool) error {
	w.pending.order.Lock()
	b := w.takePending()
	var err error
	if b == nil {
		b = w.DB.NewBatch()
		err = b.LogData(nil, nil)
	}
	if err == nil {
		err = w.DB.ApplyNoSyncWait(b, pebble.Sync)
	}
	w.pending.order.Unlock()
	if err == nil {
		err = b.SyncWait()
	}
	if err == nil && hard {
		_, err = w.Logs.Sync()
	}
	if err != nil {
		return w.Latch.Fail("commit", err)
	}
	return w.recycleBatch(b)
}

// ApplyBatch hands Pebble a batch after the pending entries: visible on return, in the log's queue, not waited for.
func (w *Buffer) ApplyBatch(b *pebble.Batch) error {
	if err := w.LogPending(); err != nil {
		return err
	}
	return w.DB.Apply(b, pebble.NoSync)
}

// neededLogs returns the first log that each stripe needs. An empty stripe needs the log in use.
func (w *Buffer) neededLogs() (needed layout.NeededLogs) {
	w.parts.lockAll()
	defer w.parts.unlockAll()
	for n := range needed {
		needed[n] = w.Logs.CurrentLog()
	}
	for n, t := range w.parts.allStripes {
		if len(t.gens) > 0 {
			needed[n] = min(needed[n], t.gens[0].since)
		}
	}
	return needed
}

// FirstNeeded returns the first log that a stripe or a register needs.
func (w *Buffer) FirstNeeded() uint64 {
	needed := w.neededLogs()
	return min(slices.Min(needed[:]), w.firstRegisterLog())
}

// SaveNeeded stores which logs the next start must replay for each stripe, and which logs exist. If these rows are lost or out of date, the
// start only reads more and checks less. Call it once a second, not after each flush: each table with these rows adds a sublevel to level 0.
func (w *Buffer) SaveNeeded(o *pebble.WriteOptions) error {
	needed := w.neededLogs()
	if w.fixing.Load() > 0 { // a copy could get these rows without the tables of the last flush
		return nil
	}
	b := w.DB.NewBatch()
	err := errors.Join(needed.AddTo(b, w.Logs.Kept().Numbers()), w.DB.Apply(b, o), b.Close())
	if err != nil {
		return fmt.Errorf("engine: note which logs are needed: %w", err)
	}
	return nil
}

// PauseSaves makes SaveNeeded do nothing until resume is called. A copy of the store needs that until its logs are cut.
func (w *Buffer) PauseSaves() (resume func()) {
	w.fixing.Add(1)
	return func() { w.fixing.Add(-1) }
}
