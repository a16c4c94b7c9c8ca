package command

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// rangeOp is an operation that reads or changes ranges of one string.
type rangeOp struct {
	oneKey
	tally
	eval evalRanges
	text editor
}

type evalRanges func(s *editor) resp.Value

func onRanges(name []byte, db uint8, eval evalRanges) (Op, resp.Value) {
	return &rangeOp{oneKey: onKey(name, db), eval: eval}, resp.Value{}
}

// Eval implements Op.
func (o *rangeOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k := &v.Keys[0]
	o.lookUp(k)
	t, found, err := textOf(k)
	if err != "" {
		return err.Value()
	}
	o.text = editor{m: m, bytes: t.Slice(), length: t.Len(), found: found}
	reply := o.eval(&o.text)
	if o.text.changed {
		m.Write(0, o.text.bytes)
	}
	o.text = editor{}
	return reply
}

// editor reads and changes ranges of a string. A missing key is an empty string. Reads see earlier writes.
type editor struct {
	length int
	found  bool

	m       *object.Mutation
	bytes   []byte
	changed bool // bytes are the editor's own
}

// read returns the bytes of [from, to) that the string has. They must not be changed, and are valid until the next write.
func (s *editor) read(from, to int) []byte { return s.bytes[min(from, s.length):min(to, s.length)] }

// grow pads the string with zeros to at least n bytes. After false the operation must return: see Mutation.Fits.
func (s *editor) grow(n int) bool {
	if n <= s.length {
		return true
	}
	if !s.m.Fits(n) {
		return false
	}
	s.length = n
	s.own()
	return true
}

func (s *editor) own() {
	b := make([]byte, s.length)
	copy(b, s.bytes)
	s.bytes, s.changed = b, true
}

// write replaces the bytes from an offset on. REQUIRES: the string has them.
func (s *editor) write(at int, b []byte) {
	if !s.changed {
		if !s.m.Fits(s.length) {
			return
		}
		s.own()
	}
	copy(s.bytes[at:], b)
}
