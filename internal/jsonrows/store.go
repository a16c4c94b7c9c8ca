package jsonrows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/jsonvalue"
)

// Target is the key that Store writes.
type Target struct {
	Key   int // the index in the read set
	State *object.KeyState
	Now   object.HLC // of the command's stamp
}

// changeSize is about how much memory the write of a row takes, beside the row.
const changeSize = 600

// Store adds the changes that turn the result of the last Load into root, and keeps the key's expiry. A selected scalar or array is written
// even if it is unchanged, so that it wins against older concurrent writes.
//
// After an error it has added no change. The error is ErrIncomplete, ErrSize or jsonvalue.ErrSize.
func (s *Selection) Store(m *object.Mutation, to Target, root *jsonvalue.Value) error {
	if s.rows == nil || s.paths[0].mode&Replace != 0 || s.rows[0].isObject() != (root.Kind == jsonvalue.Object) {
		return replaceRoot(m, to, root)
	}
	d := newDiff(s, to.Now)
	d.update(rootPlace(), 0, root)
	if s.rows[0].Value == nil && len(d.rows) == 0 && d.freed > 0 {
		// Without a row for its root, the key would be deleted with its last member.
		d.rows = append(d.rows, Row{rootSub(), appendHeader(nil, "", position{}, 0)})
	}
	rows, err := d.finish()
	switch growth := d.size - d.freed; {
	case err != nil:
		return err
	case d.missing != nil:
		return s.readMore(m, d.missing)
	case growth > 0 && storedSize(to.State)+growth > maxBytes:
		return ErrSize
	case !reserve(m, len(rows)):
		return ErrIncomplete
	}
	for _, row := range rows {
		m.SetElement(to.Key, row.Sub, row.Value)
		if i, found := s.rows.find(row.Sub); found {
			d.fates[i] = kept
		}
	}
	for i, f := range d.fates {
		if f == deleted {
			m.DropElement(to.Key, bytes.Clone(s.rows[i].Sub))
		}
	}
	return nil
}

func replaceRoot(m *object.Mutation, to Target, root *jsonvalue.Value) error {
	rows, err := Split(root)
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

// fate is what a write does to a loaded row.
type fate uint8

const (
	unvisited fate = iota
	kept
	deleted // unless a new row has the same sub
)

// diff compares an edited document with its loaded rows.
type diff struct {
	encoder
	selection *Selection
	old       tree
	fates     []fate // in step with old
	freed     int    // the size of the deleted rows
	missing   []path // must be read before the write
	text      []byte // a buffer
}

func newDiff(s *Selection, now object.HLC) diff {
	for i := range s.rows { // a copied row can come from a faster clock than its stamp does
		now = max(now, s.rows[i].written+1)
	}
	return diff{encoder: encoder{now: now}, selection: s, old: s.rows, fates: make([]fate, len(s.rows))}
}

// update turns the visible node i into v.
func (d *diff) update(p place, i int, v *jsonvalue.Value) {
	old, mode := &d.old[i], d.selection.modeOf(p.sub)
	d.fates[i] = kept
	switch {
	case mode&Replace != 0, old.isObject() != p.splits(v):
		d.overwrite(p, v)
	case old.isObject():
		d.updateMembers(p, i, v)
	case mode&(Shallow|Deep) != 0:
		d.overwrite(p, v)
	default:
		if d.text = v.Append(d.text[:0]); !bytes.Equal(d.text, old.text) {
			d.overwrite(p, v)
		}
	}
}

// updateMembers is update for an object. Members keep their positions up to the first member that is new or has moved.
func (d *diff) updateMembers(p place, parent int, v *jsonvalue.Value) {
	inOrder, previous := true, 0
	for n := range v.Members {
		m := &v.Members[n]
		child := p.child(m.Name, position{d.now, uint64(n)})
		i, found := d.old.find(child.sub)
		if inOrder = inOrder && found && d.old[i].visible && (n == 0 || d.old.compare(previous, i) < 0); !inOrder {
			d.overwrite(child, &m.Value)
			continue
		}
		child.position, previous = d.old[i].position, i
		d.update(child, i, &m.Value)
	}
	for i := parent + 1; i < d.old[parent].end; i = d.old[i].end {
		// A hidden row stays: its parent may not have reached this replica yet.
		if d.old[i].visible && d.fates[i] == unvisited {
			d.vacate(path{sub: d.old[i].Sub})
		}
	}
}

func (d *diff) overwrite(p place, v *jsonvalue.Value) {
	at := path{sub: p.sub}
	if p.splits(v) { // hidden rows may be stored where its members go
		at.mode = ranged
	}
	d.vacate(at)
	d.encode(p, v)
}

// vacate deletes a row and its subtree. A write must have read the rows that it changes.
func (d *diff) vacate(p path) {
	i, found := d.old.find(p.sub)
	if found && d.old[i].isObject() {
		p.mode = ranged
	}
	if !d.selection.covers(p) {
		d.missing = append(d.missing, path{bytes.Clone(p.sub), p.mode})
	}
	for ; i < len(d.old) && bytes.HasPrefix(d.old[i].Sub, p.sub); i++ {
		d.fates[i], d.freed = deleted, d.freed+d.old[i].size()
	}
}
