package jsonrows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// ExpectEmpty saves StoreOrDelete a round of reads, if the command deletes members of the root. Call it before Reads.
func (s *Selection) ExpectEmpty() { s.reads.needCount() }

// StoreOrDelete is Store, but deletes all rows if the document has become empty. Unlike a clear of the key, that leaves a member which the
// other side of a split has added.
func (s *Selection) StoreOrDelete(m *object.Mutation, to Target, root *jsonvalue.Value) error {
	empty := root.Size() == 0 && (root.Kind == jsonvalue.Array || s.loadedAllMembers(to.State)) && s.reads.needSubtree(rootSub())
	if !empty {
		return s.Store(m, to, root) // it also asks for the rows that were lacking
	}
	if !HasAllRows(to.State) {
		s.reads.needSubtree(detach(rootSub()))
	}
	rows := slices.Concat(s.doc.rows, s.doc.detached)
	var subs [][]byte
	if root.Kind == jsonvalue.Object && !to.Alone {
		subs = s.membersWithoutRows()
	}
	if err := s.outcome(to.State, m); err != nil {
		return err
	}
	if !reserve(m, len(subs)+len(rows)) {
		return ErrIncomplete
	}
	for _, row := range rows {
		subs = append(subs, bytes.Clone(row.Sub))
	}
	slices.SortFunc(subs, bytes.Compare) // so that a view can append the tombstones
	for _, sub := range subs {
		m.DropElement(to.Key, sub)
	}
	return nil
}

// membersWithoutRows returns the subs of the loaded members that only the root's base has. They need tombstones too, because an older,
// concurrent write may have given them rows.
func (s *Selection) membersWithoutRows() (subs [][]byte) {
	o := s.doc.object(rootPlace(), s.doc.root())
	for _, m := range o.loaded(&s.root) {
		if sub := o.at.child(m.name).sub; s.doc.rows.get(sub) == nil {
			s.reads.needStored(sub)
			subs = append(subs, bytes.Clone(sub))
		}
	}
	return subs
}

// loadedAllMembers reports whether the root object has no members beside the loaded members, not even hidden or undelivered ones.
// Then each remaining entry of the base has a marker, so the number of rows often gives the answer.
func (s *Selection) loadedAllMembers(k *object.KeyState) bool {
	o := s.doc.object(rootPlace(), s.doc.root())
	loaded, rows, entries := map[string]bool{}, k.Count(object.SubJSONMember)-1-o.buckets, o.baseLen()
	for _, m := range o.loaded(&s.root) {
		p := o.at.child(m.name)
		s.doc.needRowsOf(p, m)
		loaded[string(p.sub)], rows = true, rows-len(s.doc.rows.subtree(p.sub))
		if s.root.mode&whole == 0 && o.inBase(m.name) {
			entries--
		}
	}
	counted := s.doc.hasRootRow() && s.root.mode&whole == 0
	if !s.reads.needCount() || s.reads.lacking || counted && rows < entries {
		return false
	}
	if s.keepsEntry(&o, loaded) || !s.onlyMarkers(k, &o, loaded) || !s.reads.needSubtree(o.at.sub) {
		return false
	}
	return o.len() == len(loaded) && len(s.doc.rows.subtree(o.at.part(partBase))) == o.buckets
}

// keepsEntry reports whether one of the first members of a base is known to remain, except the members with some subs. That saves a
// search through the markers of members that have come and gone.
func (s *Selection) keepsEntry(o *storedObject, except map[string]bool) bool {
	if o.buckets > 0 {
		return false
	}
	for e := range o.base {
		if e.index >= firstPage {
			break
		}
		sub := o.at.child(e.name).sub
		if except[string(sub)] {
			continue
		}
		markerRead := s.reads.needRow(detach(sub))
		if !s.reads.needRow(sub) || !markerRead {
			continue
		}
		if _, remains := o.find(e.name); remains {
			return true
		}
	}
	return false
}

// onlyMarkers reports whether all members that have rows are deleted, except those with some subs. It looks at the last rows early,
// because members are often deleted in order.
func (s *Selection) onlyMarkers(k *object.KeyState, o *storedObject, except map[string]bool) bool {
	for sub, rows := range o.self.under.byMember(o.at.sub) {
		if m, _ := o.fromRow(sub, rows); !except[string(sub)] && !m.is(bodyMarker) && s.reads.hasInRun(k, rows[0].Sub) {
			return false
		}
	}
	return s.reads.needLastMembers(o.at.sub) && s.reads.needMembers(k, o.at.sub)
}
