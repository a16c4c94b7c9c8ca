package jsonrows

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"iter"
	"slices"
	"sort"

	"github.com/rondokv/rondo/datatype/object"
)

// These constants are part of the stored format.
const (
	maxNames     = 16               // on the path of a row
	maxPlainName = 16               // in bytes; also the length of the hash of a longer name
	hashedName   = maxPlainName + 1 // begins the segment of a longer name
	partMark     = hashedName + 1   // follows the sub of a head in the subs of its parts
	detachedMark = partMark + 1     // follows the type byte in the sub of a detached marker

	bodyMarker, bodyObject, bodyArray        = 1, 2, 3
	partBase, partEdited, partTail, partNote = 0, 1, 2, 3
)

// maxBytes limits the stored size of a document: its subs and values, and rowOverhead for each row.
const maxBytes, rowOverhead = 256 << 20, 64

var (
	// ErrSize refuses a write that makes a document too large.
	ErrSize = errors.New("JSON document exceeds the limit of 256 MiB of stored data")
	// ErrMalformed reports a row that this package cannot have written.
	ErrMalformed = errors.New("JSON document has a malformed row")
)

// HasRow reports whether a member whose path has that many names can have a row of its own.
func HasRow(names int) bool { return names <= maxNames }

// Row is a live element of a document.
type Row struct{ Sub, Value []byte }

func (r Row) size() int { return len(r.Sub) + len(r.Value) + rowOverhead }

// Rows returns the live rows of a document that the view has, in the order of their subs.
func Rows(k *object.KeyState) []Row {
	rows := make([]Row, 0, len(k.Elements))
	for sub, value := range k.InRun(allRows()) {
		rows = append(rows, Row{sub, value})
	}
	return rows
}

// HasAllRows reports whether a view has every live row of a document, as AppendText requires. REQUIRES: the number of rows was read.
func HasAllRows(k *object.KeyState) bool {
	if len(k.Row.Summaries) == 0 { // Count would count the view
		return k.SeesAll()
	}
	n := 0
	for range k.InRun(allRows()) {
		n++
	}
	return n == k.Count(object.SubJSONMember)
}

func allRows() *object.Run { return &object.Run{From: rootSub(), To: []byte{object.SubJSONMember + 1}} }

// sortedRows is rows in the order of their subs. So a member's row is followed by the rows of its descendants, and then by its parts.
type sortedRows []Row

// from returns the rows from a sub on.
func (s sortedRows) from(sub []byte) sortedRows {
	return s[sort.Search(len(s), func(i int) bool { return bytes.Compare(s[i].Sub, sub) >= 0 }):]
}

func (s sortedRows) startsAt(sub []byte) bool { return len(s) > 0 && bytes.Equal(s[0].Sub, sub) }

// get returns the value of a row, or nil.
func (s sortedRows) get(sub []byte) []byte {
	if s = s.from(sub); s.startsAt(sub) {
		return s[0].Value
	}
	return nil
}

// subtree returns the row at a sub and the rows under it.
func (s sortedRows) subtree(sub []byte) sortedRows { return s.from(sub).while(sub) }

// while returns the first rows, as long as their subs have a prefix.
func (s sortedRows) while(prefix []byte) sortedRows {
	if len(s) > 1 && !bytes.HasPrefix(s[1].Sub, prefix) { // most subtrees have one row
		s = s[:1]
	}
	return s[:sort.Search(len(s), func(i int) bool { return !bytes.HasPrefix(s[i].Sub, prefix) })]
}

// byMember yields the sub and the subtree of each member that has rows. REQUIRES: all rows are under parent.
func (s sortedRows) byMember(parent []byte) iter.Seq2[[]byte, sortedRows] {
	return func(yield func([]byte, sortedRows) bool) {
		for rest := s; len(rest) > 0 && rest[0].Sub[len(parent)] < partMark; {
			sub := memberSub(parent, rest[0].Sub)
			rows := rest.while(sub)
			if !yield(sub, rows) {
				return
			}
			rest = rest[len(rows):]
		}
	}
}

// position orders the members of an object.
type position struct {
	added object.HLC // when a command added the member; 0 if it came with the root
	index uint64     // orders the members that this command added to one object
}

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.added, q.added), cmp.Compare(p.index, q.index))
}

// place is the path of a value. The places of one walk share the array of sub.
type place struct {
	sub   []byte
	names int
}

func rootSub() []byte { return []byte{object.SubJSONMember} }

func rootPlace() place { return place{sub: append(make([]byte, 0, 64), object.SubJSONMember)} }

func (p place) child(name []byte) place { return place{appendSegment(p.sub, name), p.names + 1} }

// part begins the sub of a part.
func (p place) part(kind byte) []byte { return append(p.sub, partMark, kind) }

func (p place) basePart(number int) []byte {
	return binary.BigEndian.AppendUint32(p.part(partBase), uint32(number))
}

// holdsObject reports whether a body at this place is an object whose members can have rows.
func (p place) holdsObject(body []byte) bool {
	return len(body) == 0 || body[0] == bodyObject || body[0] == '{' && p.names < maxNames
}

// appendSegment extends the sub of an object to the sub of its member.
func appendSegment(sub, name []byte) []byte {
	if len(name) <= maxPlainName {
		return append(append(sub, byte(len(name))), name...)
	}
	sum := sha256.Sum256(name)
	return append(append(sub, hashedName), sum[:maxPlainName]...)
}

// memberSub returns the sub of the member of parent that a longer sub belongs to.
func memberSub(parent, sub []byte) []byte {
	return sub[:min(len(sub), len(parent)+1+min(int(sub[len(parent)]), maxPlainName))]
}

// subtree returns the range of a row and all rows under it. Its load may skip tombstones.
func subtree(sub []byte) *object.Run {
	end := followedBy(sub, partMark+1)
	return &object.Run{From: slices.Clip(end[:len(sub)]), To: end}
}

// inSubtree reports whether a sub lies in subtree(top).
func inSubtree(sub, top []byte) bool {
	return bytes.HasPrefix(sub, top) && isDetached(sub) == isDetached(top)
}

// followedBy returns a copy of sub with one more byte.
func followedBy(sub []byte, b byte) []byte { return slices.Clip(append(slices.Clip(sub), b)) }

func appendNumbers(dst []byte, numbers ...int) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

func appendBytes(dst, b []byte) []byte { return append(appendNumbers(dst, len(b)), b...) }
