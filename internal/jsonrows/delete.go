package jsonrows

import (
	"bytes"

	"github.com/rondokv/rondo/engine/object"
)

// LoadedAll reports whether the last Load has seen every row of the document. REQUIRES: k has all elements, or their count.
func (s *Selection) LoadedAll(k *object.KeyState) bool {
	return len(s.selected(k)) == k.Count(object.SubJSONMember)
}

// DeleteLoaded deletes the rows of the last Load, including the root's row. Unlike a clear of the key, it leaves a member that the other
// side of a split has added.
func (s *Selection) DeleteLoaded(m *object.Mutation, key int) {
	if !reserve(m, len(s.rows)) {
		return
	}
	for i := range s.rows {
		m.DropElement(key, bytes.Clone(s.rows[i].Sub))
	}
}
