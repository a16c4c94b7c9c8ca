package jsonrows

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// The marker of a member that its parent's base lacks matters only if a concurrent save replaces that base. In a large document such a marker
// is detached: it lies outside the root's subtree, so scans do not pass it. The same write leaves a note under the parent, which names the base.
//
// Invariant: a detached marker counts only while a note of its object names another base. So lookups and scans agree.

// fingerprintLen is the length of a base's name in a note.
const fingerprintLen = 8

// detach returns the sub of a member's detached marker. The markers of the member's descendants lie under it.
func detach(sub []byte) []byte { return slices.Concat(sub[:1], []byte{detachedMark}, sub[1:]) }

func isDetached(sub []byte) bool { return len(sub) > 1 && sub[1] == detachedMark }

// splitDetached divides the rows of a document into the root's subtree and the detached markers.
func splitDetached(all sortedRows) (tree, detached sortedRows) {
	if len(all) > 0 && isDetached(all[len(all)-1].Sub) {
		detached = all.from(detach(rootSub()))
	}
	return all[:len(all)-len(detached)], detached
}

// mayBeNote is true for the sub of every note, and of very few other rows.
func mayBeNote(sub []byte) bool {
	return len(sub) > fingerprintLen && bytes.HasSuffix(sub[:len(sub)-fingerprintLen], []byte{partMark, partNote, 0})
}

// note returns the sub of the note for the object's base. The head of a large base has a random id, so the body identifies the base.
func (o *storedObject) note() []byte {
	sum := sha256.Sum256(o.self.body)
	return slices.Concat(o.at.part(partNote), []byte{0}, sum[:fingerprintLen])
}

// otherNotes returns the notes that name another base. REQUIRES: the notes were read.
func (o *storedObject) otherNotes() sortedRows {
	flag := o.at.part(partNote)
	rows := o.self.under.subtree(flag)
	if !rows.startsAt(flag) {
		return nil
	}
	own := o.note()
	return slices.DeleteFunc(slices.Clone(rows[1:]), func(note Row) bool { return bytes.Equal(note.Sub, own) })
}

// needNotes looks for the flag first, because few objects have notes, and a lookup is cheaper than a scan.
func (o *storedObject) needNotes() bool {
	flag := o.at.part(partNote)
	return o.doc.reads.needRow(flag) && (o.doc.rows.get(flag) == nil || o.doc.reads.needSubtree(flag))
}

// contested reports whether detached markers may hide members of the base, and then needs these markers. REQUIRES: the notes were read.
func (o *storedObject) contested() bool {
	return len(o.otherNotes()) > 0 && o.doc.reads.needSubtree(detach(o.at.sub))
}

// detachedMarkerHides reports whether a detached marker hides a member of the base.
func (o *storedObject) detachedMarkerHides(name []byte) bool {
	return o.hasDetachedMarker(name) && o.needNotes() && len(o.otherNotes()) > 0
}

// hasDetachedMarker ignores a marker that was written before the object.
func (o *storedObject) hasDetachedMarker(name []byte) bool {
	sub := detach(o.at.child(name).sub)
	rows := o.doc.detached.from(sub)
	return o.doc.reads.needRow(sub) && rows.startsAt(sub) && o.doc.decode(rows, sub[len(o.at.sub)+1:]).written >= o.self.written
}

// detachedMarkers yields the subs and the contents of the detached markers of the object's members.
func (o *storedObject) detachedMarkers(yield func([]byte, member) bool) {
	parent := detach(o.at.sub)
	for sub, rows := range o.doc.detachedUnder(o.at).byMember(parent) {
		if rows.startsAt(sub) && !yield(sub, o.doc.decode(rows, sub[len(parent):])) {
			return
		}
	}
}

// detachedUnder needs and returns the detached markers of all descendants of a place.
func (d *document) detachedUnder(p place) sortedRows {
	parent := detach(p.sub)
	if !d.reads.needSubtree(parent) {
		return nil
	}
	return d.detached.subtree(parent).from(followedBy(parent, 0))
}
