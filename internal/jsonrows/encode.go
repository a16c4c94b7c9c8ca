package jsonrows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/jsonvalue"
)

// Split returns the rows of a document in the order of their subs. They are for a key that the same write clears first.
// The error is ErrSize or jsonvalue.ErrSize.
func Split(root *jsonvalue.Value) ([]Row, error) {
	e := encoder{rows: make([]Row, 0, 1+len(root.Members))}
	e.encode(rootPlace(), root)
	return e.finish()
}

// place is where a value is stored. The places of one walk share the array of sub.
type place struct {
	sub   []byte
	name  string
	names int // on the path
	position
}

func rootPlace() place { return place{sub: append(make([]byte, 0, 64), object.SubJSONMember)} }

func (p place) child(name string, at position) place {
	return place{appendSegment(p.sub, name), name, p.names + 1, at}
}

// splits reports whether v is stored there as an object whose members have rows.
func (p place) splits(v *jsonvalue.Value) bool {
	return v.Kind == jsonvalue.Object && p.names < maxNames
}

// encoder makes the rows of one write. It stops at its first error.
type encoder struct {
	now   object.HLC
	rows  []Row
	size  int    // of rows
	spare []byte // empty, with capacity for the next rows
	err   error
}

// Rows share buffers, which grow with the write from minBuffer to maxBuffer bytes.
const minBuffer, maxBuffer = 96, 64 << 10

// encode adds the rows of v and its subtree.
func (e *encoder) encode(p place, v *jsonvalue.Value) {
	if e.err != nil {
		return
	}
	if cap(e.spare) < minBuffer/2 {
		e.spare = make([]byte, 0, min(minBuffer+e.size+len(v.Members)*minBuffer/3, maxBuffer))
	}
	b := appendHeader(append(e.spare, p.sub...), p.name, p.position, e.now)
	if !p.splits(v) {
		var fits bool
		if b, fits = (jsonvalue.Format{}).Append(b, v, len(b)+jsonvalue.MaxBytes); !fits {
			e.err = jsonvalue.ErrSize
		}
	}
	if len(b) <= cap(e.spare) { // else the row has outgrown the buffer, and has an array of its own
		e.spare = b[len(b):]
	}
	row := Row{slices.Clip(b[:len(p.sub)]), slices.Clip(b[len(p.sub):])}
	if e.rows, e.size = append(e.rows, row), e.size+row.size(); e.size > maxBytes {
		e.err = ErrSize
	}
	for i := 0; p.splits(v) && i < len(v.Members); i++ {
		e.encode(p.child(v.Members[i].Name, position{e.now, uint64(i)}), &v.Members[i].Value)
	}
}

// finish sorts the rows, so that a view can append them.
func (e *encoder) finish() ([]Row, error) {
	if e.err != nil {
		return nil, e.err
	}
	slices.SortFunc(e.rows, func(a, b Row) int { return bytes.Compare(a.Sub, b.Sub) })
	return e.rows, nil
}
