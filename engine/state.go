package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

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
		return nil, s.damage.Quarantine(savedKey(name), errors.New("bad checksum"))
	}
	return v[:len(v):len(v)], nil
}

// writeMark writes the next mark and returns it. It waits for the commit, but not for the disk.
func (s *Store) writeMark() (uint64, error) {
	s.unmarked.Store(false)
	n := s.id.get().Mark + 1
	b := s.db.NewBatch()
	if err := b.Set(damage.MarkKey(), layout.AppendCRC(binary.BigEndian.AppendUint64(nil, n)), nil); err != nil {
		return 0, errors.Join(err, b.Close())
	}
	if err := errors.Join(s.buffer.ApplyBatch(b), b.Close()); err != nil {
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
	if err := s.buffer.SaveNeeded(pebble.NoSync); err != nil {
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
