package engine

import (
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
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

// hasState reports whether the closed Pebble directory rows has a value under name.
func hasState(rows string, readOnly *pebble.Options, name string) (bool, error) {
	db, err := pebble.Open(rows, readOnly)
	if err != nil {
		return false, err
	}
	_, value, err := db.Get(savedKey(name))
	if errors.Is(err, pebble.ErrNotFound) {
		return false, db.Close()
	}
	if err == nil {
		err = value.Close()
	}
	return err == nil, errors.Join(err, db.Close())
}
