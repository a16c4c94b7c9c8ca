package jsonrows

import (
	"bytes"
	"hash/crc32"
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// maxMembers is more members than one object of maxBytes can have.
const maxMembers = maxBytes / 4

// entry is a member of a base.
type entry struct {
	index      int
	name, text []byte
}

func (e entry) append(dst []byte) []byte {
	return appendBytes(appendBytes(appendNumbers(dst, e.index), e.name), e.text)
}

// cutEntry returns the first entry of a list, and the other entries. A malformed entry has no text.
func cutEntry(list []byte) (e entry, rest []byte) {
	r := codec.NewReader(list, ErrMalformed)
	e = entry{int(r.Uvarint(maxMembers)), r.Bytes(), r.Bytes()}
	if r.Err() != nil {
		return entry{}, nil
	}
	return e, r.Rest()
}

// bucketOf is part of the stored format. The multiplication spreads the checksums of similar names.
func bucketOf(name []byte, buckets int) int {
	return int(uint64(crc32.ChecksumIEEE(name)*0x9e3779b1) * uint64(buckets) >> 32)
}

// objectHead describes a base that is stored as entries.
type objectHead struct {
	id               uint64
	entries, buckets int
	inline           []byte // the entries, if there are no buckets
}

// storedObject reads an object: its base, and the member rows that override the base.
type storedObject struct {
	doc  *document
	at   place
	self member
	objectHead
	noted bool // the present write has added its note
}

func (d *document) object(p place, m member) storedObject {
	o := storedObject{doc: d, at: p, self: m}
	if m.is(bodyObject) {
		r := codec.NewReader(m.body[1:], ErrMalformed)
		o.objectHead = objectHead{r.Uint64(), int(r.Uvarint(maxMembers)), int(r.Uvarint(maxBytes / rowOverhead)), r.Rest()}
		d.fail(r.Err())
	}
	return o
}

// bucket returns a list of entries, or false as document.basePart does.
func (o *storedObject) bucket(number int) ([]byte, bool) {
	if o.buckets == 0 {
		return o.inline, true
	}
	list, ok := o.doc.basePart(o.at, o.id, number)
	o.doc.partial = o.doc.partial || !ok
	return list, ok
}

func (o *storedObject) cutEntry(list []byte) (entry, []byte) {
	e, rest := cutEntry(list)
	if len(e.text) == 0 {
		o.doc.fail(ErrMalformed)
	}
	return e, rest
}

// findEntry searches the base. The result has no text if the name was not found. known is false if its bucket is missing.
func (o *storedObject) findEntry(name []byte) (e entry, known bool) {
	if o.self.is('{') {
		for found, text := range jsonvalue.Children(o.self.body) {
			if bytes.Equal(found, name) {
				return entry{e.index, found, text}, true
			}
			e.index++
		}
		return entry{}, true
	}
	list, known := o.bucket(bucketOf(name, o.buckets))
	for len(list) > 0 {
		if e, list = o.cutEntry(list); bytes.Equal(e.name, name) {
			return e, true
		}
	}
	return entry{}, known
}

func (o *storedObject) inBase(name []byte) bool {
	e, _ := o.findEntry(name)
	return len(e.text) > 0
}

// base yields the entries in order.
func (o *storedObject) base(yield func(entry) bool) {
	if !o.self.is('{') {
		o.joinBuckets(yield)
		return
	}
	index := 0
	for name, text := range jsonvalue.Children(o.self.body) {
		if !yield(entry{index, name, text}) {
			return
		}
		index++
	}
}

// joinBuckets yields the entries of all buckets in order. Each bucket is in order, so it suffices to know the bucket of each index.
func (o *storedObject) joinBuckets(yield func(entry) bool) {
	lists := make([][]byte, 1+max(o.buckets, 1)) // the first list is empty, and stands for the indexes without an entry
	listOf := make([]uint32, o.entries)
	for i := 1; i < len(lists); i++ {
		lists[i], _ = o.bucket(i - 1)
		for list := lists[i]; len(list) > 0; {
			var e entry
			e, list = o.cutEntry(list)
			listOf = append(listOf, make([]uint32, max(e.index+1-len(listOf), 0))...)
			listOf[e.index] = uint32(i)
		}
	}
	for _, i := range listOf {
		var e entry
		if e, lists[i] = cutEntry(lists[i]); len(e.text) > 0 && !yield(e) {
			return
		}
	}
}

func (o *storedObject) baseLen() int {
	n := o.entries
	if o.self.is('{') {
		for range o.base {
			n++
		}
	}
	return n
}

// fromRow returns the visible row of the member whose subtree is rows. The result can be a marker. If there is no such row, it returns
// false, and only the field under is set.
func (o *storedObject) fromRow(sub []byte, rows sortedRows) (member, bool) {
	if !rows.startsAt(sub) {
		return member{under: rows}, false
	}
	m := o.doc.decode(rows, rows[0].Sub[len(o.at.sub):])
	if m.written < o.self.written {
		return member{under: m.under}, false
	}
	return m, true
}

func (o *storedObject) fromEntry(e entry, under sortedRows) member {
	return member{e.name, e.text, position{o.self.written, uint64(e.index)}, o.self.written, under}
}

// find returns a member by its name. REQUIRES: its row was read.
func (o *storedObject) find(name []byte) (member, bool) {
	sub := o.at.child(name).sub
	m, ok := o.fromRow(sub, o.self.under.subtree(sub))
	if ok {
		return m, !m.is(bodyMarker)
	}
	e, _ := o.findEntry(name)
	return o.fromEntry(e, m.under), len(e.text) > 0 && !o.detachedMarkerHides(name)
}

// overrides yields the visible member rows, including markers.
func (o *storedObject) overrides(yield func(member) bool) {
	for sub, rows := range o.self.under.byMember(o.at.sub) {
		if m, ok := o.fromRow(sub, rows); ok && !yield(m) {
			return
		}
	}
}

// compareMembers orders two members of one object. Writers on different nodes can choose the same position.
func compareMembers(a, b member) int {
	if order := a.compare(b.position); order != 0 {
		return order
	}
	return bytes.Compare(appendSegment(nil, a.name), appendSegment(nil, b.name))
}

// members yields the members in order. REQUIRES: the member rows and the notes were read.
func (o *storedObject) members() iter.Seq[member] {
	own := slices.DeleteFunc(slices.Collect(o.overrides), func(m member) bool { return m.is(bodyMarker) })
	slices.SortFunc(own, compareMembers)
	edits := o.self.under[:len(o.self.under)-len(o.self.under.from(o.at.part(partBase)))]
	contested := o.contested()
	return func(yield func(member) bool) {
		for e := range o.base {
			m, overridden := o.fromBase(e, edits)
			for ; len(own) > 0 && compareMembers(own[0], m) < 0; own = own[1:] {
				if !yield(own[0]) {
					return
				}
			}
			overridden = overridden || contested && o.hasDetachedMarker(e.name)
			if !overridden && !yield(m) {
				return
			}
		}
		slices.Values(own)(yield)
	}
}

// fromBase returns the member of an entry, and whether one of the rows of all members overrides it.
func (o *storedObject) fromBase(e entry, rows sortedRows) (m member, overridden bool) {
	if len(rows) > 0 {
		sub := o.at.child(e.name).sub
		m, overridden = o.fromRow(sub, rows.subtree(sub))
	}
	return o.fromEntry(e, m.under), overridden
}

// len counts the members. Unless many members have rows, it reads only the buckets of these members.
// REQUIRES: the member rows and the notes were read.
func (o *storedObject) len() (n int) {
	own := slices.Collect(o.overrides)
	if len(own) > o.buckets || o.contested() {
		for range o.members() {
			n++
		}
		return n
	}
	n = o.baseLen()
	for _, m := range own {
		if o.inBase(m.name) {
			n--
		}
		if !m.is(bodyMarker) {
			n++
		}
	}
	return n
}

func (o *storedObject) appendText(dst []byte) []byte {
	dst = append(dst, '{')
	start := len(dst)
	for m := range o.members() {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = append(jsonvalue.AppendString(dst, m.name), ':')
		if len(m.under) == 0 && len(m.body) > 0 && m.body[0] > bodyArray { // it needs no place, which can cost a hash
			dst = append(dst, m.body...)
		} else {
			dst = o.doc.appendText(dst, o.at.child(m.name), m)
		}
	}
	return append(dst, '}')
}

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
