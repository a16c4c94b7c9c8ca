package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

func markKey() []byte { return []byte{object.SpaceState, layout.StateMark} }

func savedKey(name string) []byte {
	return append([]byte{object.SpaceState, layout.StateSaved}, name...)
}

// SaveState stores v under name, in place of the last value. It is durable on return, as the policy says. A nil v deletes the
// value.
func (s *Store) SaveState(name string, v []byte) error {
	w := object.Write{Key: savedKey(name)}
	if v != nil {
		w.Row = layout.AppendCRC(append(make([]byte, 0, len(v)+4), v...))
	}
	c, err := s.applyState(w)
	if err != nil {
		s.unsaved.Store(name, nil)
		return fmt.Errorf("engine: save state %q: %w", name, err)
	}
	s.unsaved.Delete(name)
	return c.Wait()
}

// smallState is the largest state that is saved while no files can be created: the present log has room for some of these.
const smallState = 4 << 10

func (s *Store) applyState(w object.Write) (object.Commit, error) {
	ws := []object.Write{w}
	if len(w.Row) > smallState {
		return s.ApplyFreeing(ws)
	}
	if err := s.refuse(); err != nil {
		return nil, err
	}
	size := writesSize(ws)
	if err := s.disk.admitState(int64(size)); err != nil {
		return nil, err
	}
	return s.commitWrites(ws, size, nil)
}

func isEmpty(m *sync.Map) bool {
	for range m.Range {
		return false
	}
	return true
}

// LoadState returns the value under name; nil, nil when there is none.
func (s *Store) LoadState(name string) ([]byte, error) {
	row, err := s.Get(nil, savedKey(name))
	if err != nil || row == nil {
		return nil, err
	}
	v, ok := layout.CutCRC(row)
	if !ok {
		return nil, s.quarantine(savedKey(name), errors.New("bad checksum"))
	}
	return v[:len(v):len(v)], nil
}

// The high-water mark detects a log that has lost its end. About once a second, while there are writes, a row with the next number is
// written like any other. Once it is on the disk, the identity file records the number. If the row has a lower number than the
// file, durable rows are gone.

// readMark returns the number in the marker row, 0 when there is none.
func readMark(db *pebble.DB) (uint64, error) {
	v, closer, err := db.Get(markKey())
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("engine: read high-water mark: %w", err)
	}
	b, ok := layout.CutCRC(v)
	if !ok || len(b) != 8 {
		return 0, errors.Join(&CorruptError{File: "high-water mark", Offset: -1, Err: errors.New("bad checksum")}, closer.Close())
	}
	n := binary.BigEndian.Uint64(b)
	return n, closer.Close()
}

// writeMark writes the next mark and returns it. It waits for the commit, but not for the disk.
func (s *Store) writeMark() (uint64, error) {
	s.unmarked.Store(false)
	n := s.id.get().Mark + 1
	b := s.db.NewBatch()
	if err := b.Set(markKey(), layout.AppendCRC(binary.BigEndian.AppendUint64(nil, n)), nil); err != nil {
		return 0, errors.Join(err, b.Close())
	}
	if err := errors.Join(s.applyBatch(b), b.Close()); err != nil {
		return 0, fmt.Errorf("engine: write high-water mark: %w", err)
	}
	return n, s.join(0).Wait()
}

// Sync makes everything durable that was applied before the call, under every policy, and records it with the high-water mark.
func (s *Store) Sync() error {
	if err := s.refuse(); err != nil {
		return err
	}
	s.syncMu.Lock()
	defer s.syncMu.Unlock()
	if err := s.saveNeeded(pebble.NoSync); err != nil {
		return err
	}
	n, err := s.writeMark()
	if err != nil {
		return err
	}
	at, err := s.fs.Sync()
	if err != nil {
		return err
	}
	return s.id.update(func(id *identity) { id.Mark, id.Synced = n, at })
}
