package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowbuffer"
)

// registerBuffer holds the latest version of each register row. Each vote replaces such a row, so most versions never reach Pebble.
// A version is durable by a registerEntry in the log. The mutex of the write buffer guards all fields.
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
	// The rows move when they take one part in registerShare of the write buffer's size.
	registerShare = 16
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
	*r = registerBuffer{epoch: random64(), since: r.since, moved: true}
	slices.SortFunc(entries, func(a, b registerEntry) int { return bytes.Compare(a.key(), b.key()) })
	_, err := to.writeLocked(db, &object.Write{Key: epochKey(), Row: appendCRC(binary.BigEndian.AppendUint64(nil, r.epoch))})
	for i := 0; i < len(entries) && err == nil; i++ {
		_, err = to.writeLocked(db, &object.Write{Key: entries[i].key(), Row: entries[i].row()})
	}
	return err
}

func epochKey() []byte { return []byte{object.SpaceState, stateEpoch} }

// storedEpoch returns the epoch that Pebble has. The first epoch is 0.
func (s *Store) storedEpoch() (uint64, error) {
	row, err := s.load(nil, epochKey())
	if err != nil || row == nil {
		return 0, err
	}
	v, ok := cutCRC(row)
	if !ok || len(v) != 8 {
		return 0, &CorruptError{File: s.rowsPath(), Offset: -1, Err: errors.New("bad checksum of the epoch of registers")}
	}
	return binary.BigEndian.Uint64(v), nil
}

// addRegisterLocked adds a write of a register row to the pending log, and reports whether that log is to be written soon.
func (s *Store) addRegisterLocked(w *object.Write) (many bool, err error) {
	buf := &s.buffer
	if !s.id.raised.Load() { // an older build may have to read the log
		return buf.pending.writeLocked(s.db, w)
	}
	if buf.registers.since == 0 {
		buf.registers.since = s.fs.CurrentLog()
	}
	return buf.pending.addLocked(s.db, buf.registers.put(w.Key, w.Row))
}

// getRegister appends the buffered version of a register row to dst. It returns nil and true for a removal.
func (w *writeBuffer) getRegister(dst, key []byte) (row []byte, found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i, found := w.registers.index[string(key)]
	if !found || w.registers.entries[i].row() == nil {
		return nil, found
	}
	return append(dst, w.registers.entries[i].row()...), true
}

// moveRegisters gives the register rows to the pending log.
func (s *Store) moveRegisters() error {
	w := &s.buffer
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.registers.move(&w.pending, s.db)
}

// showRegisters lets a reader of Pebble see the register rows of the pending log. A store that has failed stays readable, unless Pebble may lack
// durable rows.
func (s *Store) showRegisters() error {
	err := s.logPending()
	s.buffer.mu.Lock()
	defer s.buffer.mu.Unlock()
	if !s.buffer.registers.moved {
		return nil
	}
	return err
}

// drainRegisters gives Pebble all register rows. The caller flushes the memtable before it releases a log. REQUIRES: retiring is held.
func (s *Store) drainRegisters() error {
	if err := s.fs.CanCreate(); err != nil { // the rows may need a new log
		return err
	}
	s.buffer.mu.Lock()
	s.buffer.registers.since = 0
	s.buffer.mu.Unlock()
	if err := s.moveRegisters(); err != nil {
		return err
	}
	return s.logPending()
}

// saveReplayedRegisters makes the replayed register rows durable in the new log, so that they keep no log of an earlier start.
func (s *Store) saveReplayedRegisters() error {
	if len(s.buffer.registers.entries) == 0 {
		return nil
	}
	err := s.moveRegisters()
	if err == nil {
		err = s.latch.Guard("save registers", s.group.join().Harden().Wait)
	}
	if err != nil {
		return fmt.Errorf("engine: save registers: %w", err)
	}
	return nil
}
