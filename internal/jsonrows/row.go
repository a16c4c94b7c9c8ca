package jsonrows

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/engine/object"
)

// These constants are part of the stored format.
const (
	maxNames     = 16               // on the path of a row
	maxPlainName = 16               // in bytes; also the length of the hash of a longer name
	hashedName   = maxPlainName + 1 // begins the segment of a longer name
)

// maxBytes limits the stored size of a document: its subs and values, and rowOverhead for each row.
const maxBytes, rowOverhead = 256 << 20, 64

var (
	// ErrSize refuses a write that makes a document too large.
	ErrSize = errors.New("JSON document exceeds the limit of 256 MiB of stored data")
	// ErrMalformed reports a row that this package cannot have written.
	ErrMalformed = errors.New("JSON document has a malformed row")
)

// HasRow reports whether a member whose path has that many names has a row of its own.
func HasRow(names int) bool { return names <= maxNames }

// Row is a live element of a document.
type Row struct{ Sub, Value []byte }

func (r Row) size() int { return len(r.Sub) + len(r.Value) + rowOverhead }

// position orders the members of an object.
type position struct {
	added object.HLC // when a command added the member; 0 if it came with the root
	index uint64     // orders the members that this command added to one object
}

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.added, q.added), cmp.Compare(p.index, q.index))
}

// member is a decoded row. Its slices point into the row.
type member struct {
	Row
	position
	written    object.HLC
	name, text []byte
	parentLen  int // the length of the parent's sub
}

func (m *member) isObject() bool { return len(m.text) == 0 }

func rootSub() []byte { return []byte{object.SubJSONMember} }

// appendSegment extends the sub of an object to the sub of its member.
func appendSegment(sub []byte, name string) []byte {
	if len(name) <= maxPlainName {
		return append(append(sub, byte(len(name))), name...)
	}
	sum := sha256.Sum256([]byte(name))
	return append(append(sub, hashedName), sum[:maxPlainName]...)
}

// subtree returns the range of a row and all rows under it. Its load must not skip tombstones: a write into the range has to take the
// tombstone that it replaces out of the key's digest.
func subtree(sub []byte) *object.Run {
	return &object.Run{From: sub, To: append(sub[:len(sub):len(sub)], hashedName+1), Compared: true}
}

// appendHeader appends the part of a value before its text. REQUIRES: written is not before at.added.
func appendHeader(dst []byte, name string, at position, written object.HLC) []byte {
	dst = binary.AppendUvarint(dst, uint64(at.added))
	dst = binary.AppendUvarint(dst, at.index)
	dst = binary.AppendUvarint(dst, uint64(written-at.added))
	if len(name) > maxPlainName {
		dst = append(binary.AppendUvarint(dst, uint64(len(name))), name...)
	}
	return dst
}

func (m *member) decode(row Row) error {
	sub, end := row.Sub, 1
	for names := 0; end < len(sub) && names < maxNames && sub[end] <= hashedName; names++ {
		m.parentLen, end = end, end+1+min(int(sub[end]), maxPlainName)
	}
	if end != len(sub) || sub[0] != object.SubJSONMember {
		return ErrMalformed
	}
	r := codec.NewReader(row.Value, ErrMalformed)
	m.Row, m.name = row, sub[m.parentLen+1:]
	m.added, m.index = object.HLC(r.Uvarint(math.MaxUint64)), r.Uvarint(math.MaxUint64)
	m.written = m.added + object.HLC(r.Uvarint(math.MaxUint64))
	if m.parentLen > 0 && sub[m.parentLen] == hashedName {
		m.name = r.Bytes()
	}
	m.text = r.Rest()
	return r.Err()
}
