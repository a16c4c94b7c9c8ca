package jsonrows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// Target is the key that Store writes.
type Target struct {
	Key    int // the index in the read set
	State  *object.KeyState
	Now    object.HLC // of the command's stamp
	Layout Layout
	Alone  bool // as in object.Input
}

// changeSize is about how much memory the write of a row takes, beside the row.
const changeSize = 600

// Store adds the changes that turn the result of the last Load into root, and keeps the key's expiry. A selected scalar or array is written
// even if it is unchanged, so that it wins against older concurrent writes.
//
// After an error it has added no change. The error is one of this package, or jsonvalue.ErrSize.
func (s *Selection) Store(m *object.Mutation, to Target, root *jsonvalue.Value) error {
	p, old := rootPlace(), s.doc.root()
	if !to.State.Exists() || s.root.mode&Replace != 0 || p.holdsObject(old.body) != (root.Kind == jsonvalue.Object) {
		return replaceRoot(m, to, root)
	}
	// A copied row can come from a faster clock than its stamp does.
	d := diff{doc: &s.doc, key: to.State, alone: to.Alone, out: encoder{Layout: to.Layout, now: max(to.Now, s.doc.latest+1)}}
	d.update(p, old, &s.root, root)
	rows, err := d.finish()
	switch err := cmp.Or(s.outcome(to.State, m), err); {
	case err != nil:
		return err
	case d.out.size > d.freed && storedSize(to.State)+d.out.size-d.freed > maxBytes:
		return ErrSize
	case !reserve(m, len(rows)+len(d.vacated)+len(d.spare)):
		return ErrIncomplete
	}
	for _, row := range rows {
		m.SetElement(to.Key, row.Sub, row.Value)
	}
	for _, row := range d.vacated {
		if rows.get(row.Sub) == nil {
			m.DropElement(to.Key, bytes.Clone(row.Sub))
		}
	}
	for _, sub := range d.spare {
		if rows.get(sub) == nil {
			m.RetireElement(to.Key, sub)
		}
	}
	return nil
}

func replaceRoot(m *object.Mutation, to Target, root *jsonvalue.Value) error {
	rows, err := Split(root, to.Layout)
	if err != nil {
		return err
	}
	if !reserve(m, len(rows)+2) {
		return ErrIncomplete
	}
	m.ClearOld(to.Key, 0)
	for _, row := range rows {
		m.SetElement(to.Key, row.Sub, row.Value)
	}
	// The expiry comes last: if it has passed when the write is stamped, it deletes the new rows too.
	if at := to.State.ExpireAt(); at != 0 && to.State.Exists() {
		m.Expire(to.Key, at)
	}
	return nil
}

// reserve makes room for n changes, and reports whether the operation may take their memory.
func reserve(m *object.Mutation, n int) bool {
	if !m.Fits(n*rowOverhead) || !m.Budget.Take(n*changeSize) {
		return false
	}
	m.Changes = slices.Grow(m.Changes, n)
	return true
}

func storedSize(k *object.KeyState) int {
	s, _ := k.Counted(object.SubJSONMember)
	return int(s.Bytes) + int(s.Count)*rowOverhead
}
