package engine

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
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
		p.next = db.NewBatchWithSize(batchOverhead + 4<<10)
	}
	return p.next
}

// addLocked adds an entry, and reports whether there are many.
func (p *pendingLog) addLocked(db *pebble.DB, entry []byte) (many bool, err error) {
	b := p.batchLocked(db)
	err = b.LogData(entry, nil)
	return b.Len() >= mostPending, err
}

// writeLocked is addLocked for a row that Pebble itself is to store. A reader of the row calls logPending first.
func (p *pendingLog) writeLocked(db *pebble.DB, w *object.Write) (many bool, err error) {
	b := p.batchLocked(db)
	if w.Row == nil {
		err = b.Delete(w.Key, nil)
	} else {
		err = b.Set(w.Key, w.Row, nil)
	}
	return b.Len() >= mostPending, err
}

// takePending takes the pending entries out; nil: there are none. REQUIRES: order is held until Pebble has them.
func (w *writeBuffer) takePending() *pebble.Batch {
	w.mu.Lock()
	defer w.mu.Unlock()
	b := w.pending.next
	w.pending.next = nil
	return b
}

// recycleBatch keeps a batch that Pebble has done with for the next entries.
func (w *writeBuffer) recycleBatch(b *pebble.Batch) error {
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

// logPending hands the pending entries to Pebble's log, and does not wait until they are written.
func (s *Store) logPending() error {
	if err := s.latch.Err(); err != nil { // Pebble may stand with its locks held
		return err
	}
	w := &s.buffer
	w.pending.order.Lock()
	defer w.pending.order.Unlock()
	b := w.takePending()
	if b == nil {
		return nil
	}
	if err := s.db.Apply(b, pebble.NoSync); err != nil {
		return s.latch.Fail("log", err)
	}
	return w.recycleBatch(b)
}

// syncPending writes the pending entries to the log with a sync, and makes all before them durable too.
func (s *Store) syncPending() error {
	time.Sleep(commitDelay(s.buffer.fill()))
	w, hard := &s.buffer, s.group.harden.Swap(false)
	w.pending.order.Lock()
	b := w.takePending()
	var err error
	if b == nil {
		b = s.db.NewBatch()
		err = b.LogData(nil, nil)
	}
	if err == nil {
		err = s.db.ApplyNoSyncWait(b, pebble.Sync)
	}
	w.pending.order.Unlock()
	if err == nil {
		err = b.SyncWait()
	}
	if err == nil && hard {
		_, err = s.fs.Sync()
	}
	if err != nil {
		return s.latch.Fail("commit", err)
	}
	return w.recycleBatch(b)
}
