package jsonrows

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// AppendText appends the compact text of a document, given all its live rows in the order of their subs. The error is ErrMalformed.
func AppendText(dst []byte, rows []Row) ([]byte, error) {
	d := wholeDocument(rows)
	dst = d.appendRoot(dst)
	return dst, d.err
}

// AppendCopy is AppendText for a text that will be stored elsewhere. It returns ErrPartial if a bucket or a chunk is missing.
func AppendCopy(dst []byte, rows []Row) ([]byte, error) {
	d := wholeDocument(rows)
	dst = d.appendRoot(dst)
	if d.partial {
		d.fail(ErrPartial)
	}
	return dst, d.err
}

func wholeDocument(rows []Row) *document {
	d := &document{reads: &readSet{have: request{all: true}}}
	d.rows, d.detached = splitDetached(rows)
	return d
}

func (d *document) appendRoot(dst []byte) []byte {
	root := d.root()
	return d.appendText(slices.Grow(dst, root.textSize()), rootPlace(), root)
}

// document decodes the rows of one evaluation. It keeps its first error, and later calls return harmless results.
type document struct {
	rows     sortedRows // of the root's subtree
	detached sortedRows
	reads    *readSet
	latest   object.HLC // of the decoded rows
	partial  bool       // a bucket or a chunk was missing
	err      error
}

// member is a value that comes from a row, or from the base of its parent. Its slices point into the rows.
type member struct {
	name, body []byte
	position
	written object.HLC
	under   sortedRows // the rows of its descendants, and its parts
}

func (m *member) is(body byte) bool { return len(m.body) > 0 && m.body[0] == body }

// textSize estimates the length of the member's text.
func (m *member) textSize() int {
	size := len(m.body)
	for _, row := range m.under {
		size += min(len(row.Sub), maxPlainName) + len(row.Value)
	}
	return size + size/8
}

func (d *document) fail(err error) { d.err = cmp.Or(d.err, err) }

func (d *document) hasRootRow() bool { return d.rows.startsAt(rootSub()) }

func (d *document) root() member {
	if !d.hasRootRow() { // a clear has deleted the root, but not a newer member
		return member{under: d.rows}
	}
	return d.decode(d.rows, nil)
}

// decode returns the member whose subtree is rows. segment is the last segment of its sub.
func (d *document) decode(rows sortedRows, segment []byte) member {
	r, m := codec.NewReader(rows[0].Value, ErrMalformed), member{under: rows[1:]}
	m.added, m.index = object.HLC(r.Uvarint(math.MaxUint64)), r.Uvarint(math.MaxUint64)
	m.written = m.added + object.HLC(r.Uvarint(math.MaxUint64))
	switch {
	case len(segment) == 0:
	case segment[0] == hashedName:
		m.name = r.Bytes()
		r.Require(bytes.Equal(appendSegment(make([]byte, 0, hashedName), m.name), segment))
	default:
		m.name = segment[1:]
		r.Require(len(m.name) == int(segment[0]))
	}
	m.body, d.latest = r.Rest(), max(d.latest, m.written)
	if r.Err() != nil {
		d.fail(r.Err())
		return member{}
	}
	return m
}

// needRowsOf needs the subtree of a member that can have visible rows under it.
func (d *document) needRowsOf(p place, m member) {
	if p.holdsObject(m.body) || m.is(bodyArray) {
		d.reads.needSubtree(p.sub)
	}
}

// part returns the value of a part, or nil.
func (d *document) part(sub []byte) []byte {
	if !d.reads.needRow(sub) {
		return nil
	}
	return d.rows.get(sub)
}

// basePart returns a bucket or a saved chunk of the head with that id. It reports false if the part has not been read, or has not reached
// this replica. Its row may then belong to another save.
func (d *document) basePart(p place, id uint64, number int) ([]byte, bool) {
	value := d.part(p.basePart(number))
	if len(value) < 8 || binary.BigEndian.Uint64(value) != id {
		return nil, false
	}
	return value[8:], true
}

// appendText appends the text of a value. REQUIRES: its subtree was read.
func (d *document) appendText(dst []byte, p place, m member) []byte {
	switch {
	case m.is(bodyArray):
		a := d.array(p, m)
		return a.appendText(dst, a.start, a.end)
	case !p.holdsObject(m.body), m.is('{') && len(m.under) == 0:
		return append(dst, m.body...)
	}
	o := d.object(p, m)
	return o.appendText(dst)
}
