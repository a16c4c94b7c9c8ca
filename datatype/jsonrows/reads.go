package jsonrows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// maxSubtrees is how many subtrees are read separately. For more, the whole document is read.
	maxSubtrees = 64
	// More than manyNames rows are read by name only if the document has nameCost times as many rows.
	manyNames, nameCost = 1024, 4
	// firstPage is the number of rows in the first page. Each further page is twice as long, which limits the number of rounds.
	firstPage = 8
)

// request names rows of a document.
type request struct {
	names    [][]byte
	subtrees [][]byte // of these only the live rows are read
	pages    []*object.Run
	count    bool // the number of rows
	all      bool // with the tombstones
}

// readSet is the rows that a command reads. An evaluation calls a need method before it uses a row, because a view can have further rows
// that the replicas have not compared. If the method reports false, the next evaluation has the row.
type readSet struct {
	have    request // its names and subtrees are sorted
	next    request
	lacking bool // the evaluation does not count
	refs    []object.ElementRef
}

func (r *readSet) hasName(sub []byte) bool {
	_, found := slices.BinarySearchFunc(r.have.names, sub, bytes.Compare)
	return found || r.have.all
}

func (r *readSet) hasSubtree(sub []byte) bool {
	return r.have.all || slices.ContainsFunc(r.have.subtrees, func(s []byte) bool { return inSubtree(sub, s) })
}

func (r *readSet) needRow(sub []byte) bool { return r.hasSubtree(sub) || r.needStored(sub) }

// needStored is needRow that also reads a tombstone. A write has to take the tombstone that it replaces out of the key's digest.
func (r *readSet) needStored(sub []byte) bool {
	if r.hasName(sub) {
		return true
	}
	r.next.names, r.lacking = append(r.next.names, slices.Clip(bytes.Clone(sub))), true
	return false
}

func (r *readSet) needSubtree(sub []byte) bool {
	if r.hasSubtree(sub) {
		return true
	}
	r.next.subtrees, r.lacking = append(r.next.subtrees, bytes.Clone(sub)), true
	return false
}

func (r *readSet) needCount() bool {
	if r.have.count || r.have.all {
		return true
	}
	r.next.count, r.lacking = true, true
	return false
}

// needMembers needs the member rows of an object. It reads pages, and jumps over the descendants of the member in which a page ends.
func (r *readSet) needMembers(k *object.KeyState, parent []byte) bool {
	from, to := followedBy(parent, 0), followedBy(parent, partMark)
	if r.hasSubtree(parent) {
		return true
	}
	for bytes.Compare(from, to) < 0 {
		switch end := r.pageEnd(k, from); {
		case end == nil:
			page := &object.Run{From: from, To: to, Most: firstPage << min(len(r.have.pages), 24)}
			r.next.pages, r.lacking = append(r.next.pages, page), true
			return false
		case bytes.Compare(end, to) < 0 && len(end) > len(memberSub(parent, end)):
			from = object.MaxKey(end, subtree(memberSub(parent, end)).To)
		default:
			from = end
		}
	}
	return true
}

// pageEnd returns up to where the view has all live rows from a sub on, or nil.
func (r *readSet) pageEnd(k *object.KeyState, from []byte) (end []byte) {
	for _, page := range r.have.pages {
		if k.SeesAll() && page.Holds(from) {
			return page.To
		}
	}
	for i := range k.Runs {
		if k.Runs[i].Holds(from) {
			end = object.MaxKey(end, k.Runs[i].To)
		}
	}
	return end
}

// needLastMembers needs the last page of the rows of an object's members. REQUIRES: it comes before needMembers.
func (r *readSet) needLastMembers(parent []byte) bool {
	if r.hasSubtree(parent) || len(r.have.pages) > 0 {
		return true
	}
	page := &object.Run{From: followedBy(parent, 0), To: followedBy(parent, partMark), Most: firstPage, Last: true}
	r.next.pages, r.lacking = append(r.next.pages, page), true
	return false
}

func (r *readSet) hasInRun(k *object.KeyState, sub []byte) bool {
	return r.hasSubtree(sub) || r.pageEnd(k, sub) != nil
}

// grow adds the rows that were lacking. rows is the number of the document's rows, or 0 if it is not known yet.
func (r *readSet) grow(rows int) {
	h := &r.have
	h.names, h.subtrees, h.pages = append(r.next.names, h.names...), append(r.next.subtrees, h.subtrees...), append(h.pages, r.next.pages...)
	slices.SortFunc(h.names, bytes.Compare)
	h.names, h.subtrees = slices.CompactFunc(h.names, bytes.Equal), outermost(h.subtrees)
	// With the count, replicas compare the digest of all rows, and exchange only their differences.
	h.count = h.count || r.next.count || r.hasSubtree(rootSub())
	h.all = h.all || len(h.subtrees) > maxSubtrees || rows > 0 && len(h.names) > max(manyNames, rows/nameCost)
	r.refs, r.next, r.lacking = h.elements(), request{}, false
}

// outermost sorts subs, and removes each sub that lies under another.
func outermost(subs [][]byte) [][]byte {
	slices.SortFunc(subs, bytes.Compare)
	kept := subs[:0]
	for _, sub := range subs {
		if len(kept) == 0 || !inSubtree(sub, kept[len(kept)-1]) {
			kept = append(kept, sub)
		}
	}
	return kept
}

// elements returns a new array, because the driver may still hold the previous read set.
func (q *request) elements() []object.ElementRef {
	if q.all {
		return []object.ElementRef{{}}
	}
	refs := make([]object.ElementRef, 0, len(q.names)+len(q.subtrees)+len(q.pages)+1)
	for _, sub := range q.names {
		refs = append(refs, object.ElementRef{Sub: sub})
	}
	for _, sub := range q.subtrees {
		refs = append(refs, object.ElementRef{Run: subtree(sub)})
	}
	for _, page := range q.pages {
		refs = append(refs, object.ElementRef{Run: page})
	}
	if q.count {
		refs = append(refs, object.ElementRef{Count: true})
	}
	return refs
}
