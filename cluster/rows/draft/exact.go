package draft

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// keptExact is how many exact ranges a draft remembers.
const keptExact = 16

// noteExact remembers a loaded range if the load has included its deleted elements.
func (d *Key) noteExact(r *object.Run) {
	if r.HasDeleted() {
		d.exact = append(d.exact[max(len(d.exact)-keptExact+1, 0):], object.Span{Lo: r.From, Hi: r.To})
	}
}

// Knows reports whether the draft has the present version of an element, or knows that there is none, without a load by name.
func (d *Key) Knows(sub []byte) bool {
	if d.cleared || d.collection == nil {
		return d.cleared
	}
	if l, i, found := d.byName.seek(sub); found && (!d.all || d.elements[d.byName.leaves[l].entries[i].at].Dirty()) {
		return true
	}
	return slices.ContainsFunc(d.exact, func(s object.Span) bool { return s.Has(sub) })
}

// WroteSince reports whether the draft has a pending write of an element that is stamped at from or later.
func (d *Key) WroteSince(sub []byte, from object.HLC) bool {
	if !d.written || d.collection == nil {
		return false
	}
	l, i, found := d.byName.seek(sub)
	if !found {
		return false
	}
	e := &d.elements[d.byName.leaves[l].entries[i].at]
	return e.Dirty() && e.Row.Stamp.HLC >= from
}
