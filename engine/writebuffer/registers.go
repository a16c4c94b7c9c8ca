package writebuffer

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// registerBuffer holds the latest version of each register row. Each vote replaces such a row, so most versions never reach Pebble.
// A version is durable by a registerEntry in the log.
//
// The rows move to Pebble all at once, in one record with the name of a new epoch. A start replays only the entries of the epoch that Pebble has.
// So an old entry never hides a later row, even if the log has lost its end.
//
// Invariant: Pebble gets no other write of a row while the row is here.
type registerBuffer struct {
	epoch   uint64
	index   map[string]int // of entries, by key
	entries []registerEntry
	bytes   int    // memory of entries and index
	since   uint64 // the first log with an entry that no table covers; 0: none
	moved   bool   // some rows have moved since the start
}

// registerEntry is one write of a register row:
//
//	kind u8 | epoch u64 | length of the key u32 | key | row
type registerEntry []byte

const (
	// The kinds differ from the kinds of package rowbuffer.
	registerSet, registerRemove = 0x10, 0x11

	registerEntryHead = 1 + 8 + 4
	// registerOverhead is about the memory that a row takes beside its entry.
	registerOverhead = 96
	// RegisterShare says when the rows move: when they take one part in so many of the write buffer's size.
	RegisterShare = 16
)

func isRegisterEntry(b []byte) bool {
	return len(b) >= registerEntryHead && (b[0] == registerSet || b[0] == registerRemove)
}

func (e registerEntry) epoch() uint64 { return binary.BigEndian.Uint64(e[1:]) }
func (e registerEntry) keyEnd() uint64 {
	return registerEntryHead + uint64(binary.BigEndian.Uint32(e[9:]))
}
func (e registerEntry) key() []byte { return e[registerEntryHead:e.keyEnd()] }

// row returns nil for a removal.
func (e registerEntry) row() []byte {
	if e[0] == registerRemove {
		return nil
	}
	return e[e.keyEnd():]
}

// put replaces a row, and returns its entry, which is valid until the next call. A nil row is a removal.
func (r *registerBuffer) put(key, row []byte) registerEntry {
	i, ok := r.index[string(key)]
	if !ok {
		if r.index == nil {
			r.index = make(map[string]int)
		}
		i = len(r.entries)
		r.index[string(key)], r.entries = i, append(r.entries, nil)
		r.bytes += registerOverhead
	}
	kind := byte(registerSet)
	if row == nil {
		kind = registerRemove
	}
	old := r.entries[i]
	e := old[:0]
	if size := registerEntryHead + len(key) + len(row); size > cap(e) || row == nil {
		e = slices.Grow(registerEntry(nil), size)
	}
	e = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(append(e, kind), r.epoch), uint32(len(key)))
	e = append(append(e, key...), row...)
	r.entries[i], r.bytes = e, r.bytes+cap(e)-cap(old)
	return e
}

// replay takes an entry from the log.
func (r *registerBuffer) replay(e registerEntry) error {
	if e.keyEnd() > uint64(len(e)) {
		return rowbuffer.ErrEntry
	}
	if e.epoch() == r.epoch {
		r.put(e.key(), e.row())
	}
	return nil
}

// move gives all rows to the pending log, for Pebble to store.
func (r *registerBuffer) move(to *pendingLog, db *pebble.DB) error {
	if len(r.entries) == 0 {
		return nil
	}
	entries := r.entries
	var epoch [8]byte
	_, _ = rand.Read(epoch[:]) // it never fails
	*r = registerBuffer{epoch: binary.BigEndian.Uint64(epoch[:]), since: r.since, moved: true}
	slices.SortFunc(entries, func(a, b registerEntry) int { return bytes.Compare(a.key(), b.key()) })
	b := to.batchLocked(db)
	err := b.Set(epochKey(), layout.AppendCRC(binary.BigEndian.AppendUint64(nil, r.epoch)), nil)
	for i := 0; i < len(entries) && err == nil; i++ {
		err = layout.Put(b, entries[i].key(), entries[i].row())
	}
	return err
}

func epochKey() []byte { return []byte{object.SpaceState, layout.StateEpoch} }

// loadEpoch reads the epoch that Pebble has. The first epoch is 0.
func (w *Buffer) loadEpoch(load func(dst, key []byte) ([]byte, error)) error {
	row, err := load(nil, epochKey())
	if err != nil || row == nil {
		return err
	}
	v, ok := layout.CutCRC(row)
	if !ok || len(v) != 8 {
		return &damage.CorruptError{File: "epoch of registers", Offset: -1, Err: errors.New("bad checksum")}
	}
	w.registers.epoch = binary.BigEndian.Uint64(v)
	return nil
}

// addRegisterLocked adds a write to the pending log, and reports whether that log is to be written soon.
func (w *Buffer) addRegisterLocked(write *object.Write) (many bool, err error) {
	if w.registers.since == 0 {
		w.registers.since = w.Logs.CurrentLog()
	}
	return w.pending.addLocked(w.DB, w.registers.put(write.Key, write.Row))
}

// GetRegister appends the buffered version of a register row to dst. It returns nil and true for a removal.
func (w *Buffer) GetRegister(dst, key []byte) (row []byte, found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i, found := w.registers.index[string(key)]
	if !found || w.registers.entries[i].row() == nil {
		return nil, found
	}
	return append(dst, w.registers.entries[i].row()...), true
}

// MoveRegisters gives all register rows to the pending log, for Pebble to store.
func (w *Buffer) MoveRegisters() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.registers.move(&w.pending, w.DB)
}

// ShowRegisters lets a reader of Pebble see the rows that have moved. A store that has failed stays readable, unless Pebble may lack durable rows.
func (w *Buffer) ShowRegisters() error {
	err := w.LogPending()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.registers.moved {
		return err
	}
	return nil
}

// drainRegisters gives Pebble all register rows. The caller flushes the memtable before it releases a log.
func (w *Buffer) drainRegisters() error {
	if err := w.Logs.CanCreate(); err != nil { // the rows may need a new log
		return err
	}
	w.mu.Lock()
	w.registers.since = 0
	err := w.registers.move(&w.pending, w.DB)
	w.mu.Unlock()
	if err != nil {
		return err
	}
	return w.LogPending()
}

// firstRegisterLog returns the first log that the register rows need, or else the log in use.
func (w *Buffer) firstRegisterLog() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.registers.since, w.Logs.CurrentLog())
}

// HasRegisters reports whether a replay has found register rows. REQUIRES: nothing else uses the buffer yet.
func (w *Buffer) HasRegisters() bool { return len(w.registers.entries) > 0 }
