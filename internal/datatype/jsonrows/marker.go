package jsonrows

import (
	"bytes"
	"math/rand/v2"

	"github.com/rondokv/rondo/engine/object"
)

// In a cluster every deleted member gets a marker, because a save that this node has not seen may have the member in its base. Once the
// purge watermark has passed a marker, no such save is left. The marker is then spare, unless the present base has the member.

const (
	// sweepRows is how many rows a deletion reads on average to find spare markers. So about one row in sweepRows is a spare marker.
	sweepRows = 4
	// minSweptRows keeps a small document from needing another round of reads for most deletions.
	minSweptRows = 64
)

// sweepsAfter reports whether the deletion of a member looks for spare markers. It decides alike in each evaluation.
func sweepsAfter(k *object.KeyState, m member) bool {
	rows := max(k.Count(object.SubJSONMember), minSweptRows)
	return k.Forgotten != 0 && rand.NewPCG(uint64(m.written), m.index).Uint64()%uint64(rows) < sweepRows
}

// spareMarkers returns the subs of an object's spare markers, and of the notes that no marker needs. It needs the object's subtree.
func (o *storedObject) spareMarkers(k *object.KeyState) (subs [][]byte) {
	detachedRead := o.doc.reads.needSubtree(detach(o.at.sub))
	if !o.doc.reads.needSubtree(o.at.sub) || !detachedRead {
		return nil
	}
	addIfOld := func(sub []byte) {
		if i, _ := k.FindElement(sub); k.Elements[i].Row.Stamp.HLC <= k.Forgotten {
			subs = append(subs, bytes.Clone(sub))
		}
	}
	for m := range o.overrides {
		if m.is(bodyMarker) && !o.baseMayHave(m.name) {
			addIfOld(o.at.child(m.name).sub)
		}
	}
	spareNotes := o.otherNotes()
	for sub, m := range o.detachedMarkers {
		if o.baseMayHave(m.name) {
			spareNotes = nil
			continue
		}
		addIfOld(sub)
	}
	for _, note := range spareNotes {
		addIfOld(note.Sub)
	}
	return subs
}

// baseMayHave reports whether the base has a member, or has a part that has not reached this replica.
func (o *storedObject) baseMayHave(name []byte) bool {
	e, known := o.findEntry(name)
	return len(e.text) > 0 || !known
}
