package jsonrows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// diff compares an edited document with its rows.
type diff struct {
	doc     *document
	key     *object.KeyState
	alone   bool // see Target
	out     encoder
	spare   [][]byte // the subs of markers that hide nothing any more
	vacated []Row    // to be deleted, unless a new row has the same sub
	freed   int      // how much of out.size does not enlarge the document
	text    []byte   // a buffer
}

// update turns a loaded member into v.
func (d *diff) update(p place, old member, w *want, v *jsonvalue.Value) {
	switch {
	case w.mode&Replace != 0:
		d.overwrite(p, old, v)
	case p.holdsObject(old.body) && v.Kind == jsonvalue.Object:
		d.updateObject(p, old, w, v)
	case old.is(bodyArray) && v.Kind == jsonvalue.Array:
		d.updateArray(p, old, w, v)
	case w.mode&(Shallow|Deep) != 0 || p.holdsObject(old.body) || !d.hasText(v, old.body):
		d.overwrite(p, old, v)
	}
}

func (d *diff) hasText(v *jsonvalue.Value, text []byte) bool {
	d.text = v.Append(d.text[:0])
	return bytes.Equal(d.text, text)
}

// loaded returns the members that Load has returned for w.
func (o *storedObject) loaded(w *want) []member {
	if w.mode&whole != 0 {
		return slices.Collect(o.members())
	}
	return o.selected(w)
}

// updateObject relies on commands keeping the order of members. Otherwise it writes the members again from the first that has moved.
func (d *diff) updateObject(p place, self member, w *want, v *jsonvalue.Value) {
	o := d.doc.object(p, self)
	old := o.loaded(w)
	if o.buckets > 0 && w.mode&whole != 0 && len(old) > 0 && len(v.Members) == 0 { // a marker for each member would free nothing
		d.overwrite(p, self, v)
		return
	}
	next, index, unselected := 0, jsonvalue.IndexOf(v), &want{mode: Search}
	sweeps := false
	for _, m := range old {
		switch {
		case next < len(v.Members) && v.Members[next].Name == string(m.name):
			d.update(p.child(m.name), m, w.within(v.Members[next].Name, unselected), &v.Members[next].Value)
			next++
		case index.Find(string(m.name)) < 0:
			d.remove(&o, m)
			sweeps = sweeps || sweepsAfter(d.key, m)
		default:
			d.doc.needRowsOf(p.child(m.name), m)
		}
	}
	if sweeps {
		d.spare = append(d.spare, o.spareMarkers(d.key)...)
	}
	for ; next < len(v.Members); next++ {
		m := member{name: []byte(v.Members[next].Name), position: position{d.out.now, uint64(next)}}
		d.write(p.child(m.name), m, &v.Members[next].Value)
	}
}

// within returns how a member was loaded.
func (w *want) within(name string, unselected *want) *want {
	m := w.member(name)
	if m == nil {
		return unselected
	}
	if w.mode&whole != 0 {
		m.mode |= Search
	}
	return m
}

func (d *diff) updateArray(p place, self member, w *want, v *jsonvalue.Value) {
	e := d.doc.array(p, self).editTo(v)
	switch x, keepsSlots := e.result(); {
	case w.mode&(Shallow|Deep) == 0 && sameItems(e.before, e.after):
		return
	case keepsSlots && e.suits(x, d.out.Layout):
		size := d.out.size
		e.write(&d.out, x)
		d.freed += d.out.size - size - (x.bytes - e.bytes)
	case v.Size() == v.Len():
		d.overwrite(p, self, v)
	default: // the next evaluation has all items
		w.mode |= Search
		d.doc.reads.needSubtree(p.sub)
		d.doc.reads.lacking = true
	}
	if e.partial && v.Size() > 0 {
		d.doc.fail(ErrPartial)
	}
}

// remove deletes a member. A tombstone cannot hide an entry of a base, because it is purged.
func (d *diff) remove(parent *storedObject, m member) {
	lacksRoot := parent.at.names == 0 && !d.doc.hasRootRow() && d.out.Packs() // the row may be on its way
	mayDetach := !d.alone && d.out.DetachFrom > 0 && d.key.Count(object.SubJSONMember) >= d.out.DetachFrom
	if mayDetach { // in one round with the bucket
		d.doc.reads.needStored(parent.at.part(partNote))
		d.doc.reads.needStored(parent.note())
	}
	inPlace := !d.alone && !mayDetach || lacksRoot || parent.baseMayHave(m.name)
	p := parent.at.child(m.name)
	d.doc.needRowsOf(p, m)
	d.vacate(p)
	size := d.out.size
	switch {
	case inPlace:
		d.out.addMember(p, m, []byte{bodyMarker})
	case !d.alone: // a concurrent save may have the member
		d.out.addMember(place{sub: detach(p.sub)}, m, []byte{bodyMarker})
		d.addNote(parent)
	}
	d.freed += d.out.size - size
}

// addNote writes an object's flag and note even if they exist, so that they survive every clear that the new marker survives.
func (d *diff) addNote(o *storedObject) {
	if !o.noted {
		d.out.add(o.at.part(partNote), []byte{bodyMarker})
		d.out.add(o.note(), []byte{bodyMarker})
	}
	o.noted = true
}

func (d *diff) overwrite(p place, old member, v *jsonvalue.Value) {
	d.doc.needRowsOf(p, old)
	d.write(p, old, v)
}

// write stores v with the name and the position of m.
func (d *diff) write(p place, m member, v *jsonvalue.Value) {
	d.vacate(p)
	d.out.encode(p, m, v)
}

// vacate deletes a row, and its subtree if that was read. Otherwise the rows under it are hidden, and stay hidden.
func (d *diff) vacate(p place) {
	all := d.doc.reads.hasSubtree(p.sub)
	rows := d.doc.rows.subtree(p.sub)
	if all && slices.ContainsFunc(rows, func(r Row) bool { return mayBeNote(r.Sub) }) {
		rows = slices.Concat(rows, d.doc.detachedUnder(p))
	}
	for _, row := range rows {
		if all || len(row.Sub) == len(p.sub) {
			d.vacated, d.freed = append(d.vacated, row), d.freed+row.size()
		}
	}
}

// finish returns the new rows. A write must have read the rows that it changes.
func (d *diff) finish() (sortedRows, error) {
	if !d.doc.hasRootRow() && !d.out.Packs() && len(d.out.rows) == 0 && len(d.vacated) > 0 {
		// Without a marker or a row for its root, the key would be deleted with its last member.
		d.out.add(rootSub(), appendNumbers(nil, 0, 0, 0))
	}
	rows, err := d.out.finish()
	for _, row := range rows {
		if !d.doc.reads.hasSubtree(row.Sub) || d.doc.rows.get(row.Sub) == nil {
			d.doc.reads.needStored(row.Sub)
		}
	}
	return rows, err
}
