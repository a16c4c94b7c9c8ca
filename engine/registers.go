package engine

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
)

// registerStore takes register rows through a registerBuffer to the log and to Pebble.
type registerStore struct {
	buffer     *writeBuffer // for its mutex and its pending log
	db         *pebble.DB
	fs         *logfs.FS
	id         *identityFile
	logPending func() error

	rows registerBuffer // under the mutex of buffer
}

// loadEpoch reads the epoch that Pebble has. The first epoch is 0.
func (r *registerStore) loadEpoch(load func(dst, key []byte) ([]byte, error)) error {
	row, err := load(nil, epochKey())
	if err != nil || row == nil {
		return err
	}
	v, ok := layout.CutCRC(row)
	if !ok || len(v) != 8 {
		return &CorruptError{File: "epoch of registers", Offset: -1, Err: errors.New("bad checksum")}
	}
	r.rows.epoch = binary.BigEndian.Uint64(v)
	return nil
}

// addLocked adds a write to the pending log, and reports whether that log is to be written soon.
func (r *registerStore) addLocked(w *object.Write) (many bool, err error) {
	if !r.id.raised.Load() { // an older build may have to read the log
		return r.buffer.pending.writeLocked(r.db, w)
	}
	if r.rows.since == 0 {
		r.rows.since = r.fs.CurrentLog()
	}
	return r.buffer.pending.addLocked(r.db, r.rows.put(w.Key, w.Row))
}

// get appends the buffered version of a row to dst. It returns nil and true for a removal.
func (r *registerStore) get(dst, key []byte) (row []byte, found bool) {
	r.buffer.mu.Lock()
	defer r.buffer.mu.Unlock()
	i, found := r.rows.index[string(key)]
	if !found || r.rows.entries[i].row() == nil {
		return nil, found
	}
	return append(dst, r.rows.entries[i].row()...), true
}

func (r *registerStore) fullLocked() bool { return r.rows.bytes > r.buffer.size/registerShare }

// move gives all rows to the pending log.
func (r *registerStore) move() error {
	r.buffer.mu.Lock()
	defer r.buffer.mu.Unlock()
	return r.moveLocked()
}

func (r *registerStore) moveLocked() error { return r.rows.move(&r.buffer.pending, r.db) }

// show lets a reader of Pebble see the rows of the pending log. A store that has failed stays readable, unless Pebble may lack durable rows.
func (r *registerStore) show() error {
	err := r.logPending()
	r.buffer.mu.Lock()
	defer r.buffer.mu.Unlock()
	if r.rows.moved {
		return err
	}
	return nil
}

// drain gives Pebble all rows. The caller flushes the memtable before it releases a log. REQUIRES: retiring is held.
func (r *registerStore) drain() error {
	if err := r.fs.CanCreate(); err != nil { // the rows may need a new log
		return err
	}
	r.buffer.mu.Lock()
	r.rows.since = 0
	err := r.moveLocked()
	r.buffer.mu.Unlock()
	if err != nil {
		return err
	}
	return r.logPending()
}

// firstNeeded returns the first log that the rows need, or else the log in use.
func (r *registerStore) firstNeeded() uint64 {
	r.buffer.mu.Lock()
	defer r.buffer.mu.Unlock()
	return cmp.Or(r.rows.since, r.fs.CurrentLog())
}

// saveReplayed makes the replayed rows durable in the new log, so that they keep no log of an earlier start.
func (r *registerStore) saveReplayed(g *commitGroup) error {
	if len(r.rows.entries) == 0 {
		return nil
	}
	err := r.move()
	if err == nil {
		err = g.latch.Guard("save registers", g.join().Harden().Wait)
	}
	if err != nil {
		return fmt.Errorf("engine: save registers: %w", err)
	}
	return nil
}
