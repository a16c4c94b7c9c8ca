package rows

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/datatype/object"
)

// Hints are the rows that a node keeps for unreachable replicas of a partition.
type Hints struct {
	Replicas  []object.NodeID
	FirstSlot object.Slot // of the partition
}

// LoadHints is Load for hints. It merges the hints for all replicas into one state for each key.
func (st *Store) LoadHints(keys []object.KeyState, s *Scratch, slot object.Slot, rs *object.ReadSet, h Hints) error {
	s.Begin(rs)
	for i := range rs.Keys {
		keys[i].Scope = object.ScopeType
		if err := h.loadRow(st.Key(&keys[i], slot, rs.Keys[i]), s); err != nil {
			return fmt.Errorf("read hint: %w", err)
		}
	}
	for _, e := range rs.Elements {
		key := st.Key(&keys[e.Key], slot, rs.Keys[e.Key])
		widenScope(key.state, e)
		var err error
		switch {
		case key.state.AllElements:
		case len(e.Sub) > 0:
			err = h.loadElement(key, s, e.Sub)
		default:
			err = h.loadAll(key)
		}
		if err != nil {
			return fmt.Errorf("read hint: %w", err)
		}
	}
	for i := range rs.Keys {
		// Hints have no summaries, so only the elements tell the type of a key.
		if k := &keys[i]; k.Scope == object.ScopeType {
			if err := h.loadAll(st.Key(k, slot, rs.Keys[i])); err != nil {
				return fmt.Errorf("read hint: %w", err)
			}
		}
	}
	return nil
}

func (h Hints) loadRow(key Key, s *Scratch) error {
	k := key.state
	k.Database, k.KeepsSiblings = key.host.Database(key.ref.DB), key.keepsSiblings()
	for _, id := range h.Replicas {
		var in object.KeyState
		var d object.DatabaseRow
		s.key = object.AppendDatabaseKey(object.AppendHintPrefix(s.key[:0], id), h.FirstSlot, key.ref.DB)
		if err := Read(key.host, s.key, &d); err != nil {
			return err
		}
		k.Database = object.MaxOf(k.Database, d.Tombstone)
		s.key = key.appendRowKey(object.AppendHintPrefix(s.key[:0], id))
		if err := Read(key.host, s.key, &in.Row); err != nil {
			return err
		}
		if _, err := k.Merge(&in); err != nil {
			return err
		}
	}
	if !s.ReadOnly {
		s.loaded = append(s.loaded, loadedRow{presence: PresenceOf(k)})
	}
	return nil
}

func (h Hints) loadElement(key Key, s *Scratch, sub []byte) error {
	for _, id := range h.Replicas {
		s.key = append(key.appendRowKey(object.AppendHintPrefix(s.key[:0], id)), sub...)
		var e object.ElementRow
		if err := Read(key.host, s.key, &e); err != nil {
			return err
		}
		if _, err := key.state.MergeElement(sub, &e); err != nil {
			return err
		}
	}
	return nil
}

func (h Hints) loadAll(key Key) error {
	key.state.AllElements = true
	for _, id := range h.Replicas {
		var bad error
		err := key.scanElements(key.appendRowKey(object.AppendHintPrefix(nil, id)), false, func(sub []byte, e *object.ElementRow) bool {
			row := e.Clone()
			_, bad = key.state.MergeElement(bytes.Clone(sub), &row)
			return bad == nil
		})
		if err := errors.Join(err, bad); err != nil {
			return err
		}
	}
	return nil
}

// Read decodes the row under an engine key into dst. If there is no row, dst stays as it is.
func Read(r Reader, key []byte, dst interface{ DecodeRow([]byte) error }) error {
	row, err := r.Get(nil, key)
	if err != nil || row == nil {
		return err
	}
	return dst.DecodeRow(row)
}
