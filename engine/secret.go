package engine

import (
	"errors"

	"github.com/rondokv/rondo/engine/object"
)

// ErrHasRows is why a directory keeps its secret: the order of its rows depends on it.
var ErrHasRows = errors.New("engine: the directory holds rows")

// SetSecret replaces the secret of a directory without rows by that of the cluster which admits the node. It is durable on
// return. REQUIRES: no other calls are under way.
func (s *Store) SetSecret(secret object.Secret) error {
	if err := s.refuse(); err != nil {
		return err
	}
	if s.start.Secret == secret {
		return nil
	}
	rows, err := s.HasRows()
	if err != nil {
		return err
	}
	if rows {
		return ErrHasRows
	}
	if err := s.id.update(func(id *identity) { id.Secret = secret }); err != nil {
		return err
	}
	s.start.Secret = secret
	return nil
}

// HasRows reports whether the directory holds rows or hints. An unreachable table counts as rows.
func (s *Store) HasRows() (some bool, err error) {
	for _, space := range []byte{object.SpaceData, object.SpaceHint} {
		err := s.Scan([]byte{space}, []byte{space + 1}, func(_, _ []byte) bool {
			some = true
			return false
		})
		if errors.Is(err, ErrUnreachable) {
			return true, nil
		}
		if err != nil || some {
			return some, err
		}
	}
	return false, nil
}
