package corecmd

import (
	"iter"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// rangeOp is an operation that reads or changes ranges of one string. Of a paged string it loads only the pages that it touches.
type rangeOp struct {
	command.OneKey
	command.Tally
	eval  evalRanges
	reads *pageReads // nil until the key has turned out to be paged
	text  editor
	bits  bool
	// lengthOnly says that eval looks at no bytes.
	lengthOnly bool
}

// Traits has Searches, because the string may have pages.
func (o *rangeOp) Traits() command.Traits {
	return command.Traits{Searches: !o.lengthOnly, NeverSearches: o.lengthOnly}
}

// evalRanges may be called on a string whose pages are not loaded yet, to learn which of them it needs. Its reply does not count then.
type evalRanges func(s *editor) resp.Value

func onRanges(name []byte, db uint8, eval evalRanges) (command.Op, resp.Value) {
	return &rangeOp{OneKey: command.OnKey(name, db), eval: eval}, resp.Value{}
}

// onBits is onRanges for the commands on bitmaps: see object.Mutation.ReadBits.
func onBits(name []byte, db uint8, eval evalRanges) (command.Op, resp.Value) {
	return &rangeOp{OneKey: command.OnKey(name, db), eval: eval, bits: true}, resp.Value{}
}

// Reads implements Op.
func (o *rangeOp) Reads() object.ReadSet {
	if o.reads == nil {
		return object.ReadSet{Keys: o.Keys[:], Strings: !o.lengthOnly, Heads: o.lengthOnly}
	}
	return object.ReadSet{Keys: o.Keys[:], Elements: o.reads.elements}
}

// Eval implements Op.
func (o *rangeOp) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	k, s := &v.Keys[0], &o.text
	o.LookUp(k)
	*s = editor{k: k, m: m, in: in}
	defer func() { *s = editor{} }() // it keeps no rows alive
	if object.Paged(k) && !k.KeepsSiblings {
		s.found, s.paged = true, true
		if o.reads == nil {
			o.reads = newPageReads()
		}
		if o.bits {
			m.ReadBits()
		}
		s.length = s.pages.open(k, o.reads)
	} else if n := k.UnloadedLen(); n != 0 && o.lengthOnly {
		s.length, s.found = n, true
	} else {
		t, found, err := textOf(k)
		if err != "" {
			return err.Value()
		}
		s.bytes, s.length, s.found = t.Slice(), t.Len(), found
	}
	reply := o.eval(s)
	switch {
	case s.pages.lacks:
		m.ReadMore()
	case s.paged:
		s.pages.commit(m)
	case s.changed:
		m.Write(0, s.bytes)
	}
	return reply
}

// pagedAbove is the length in bytes above which a partial write cuts a string into pages. A dense HyperLogLog is shorter.
const pagedAbove = 16 << 10

// editor reads and changes ranges of a string, plain or paged. A missing key is an empty string. Reads see earlier writes.
type editor struct {
	length int
	found  bool

	k  *object.KeyState
	m  *object.Mutation
	in *object.Input

	bytes   []byte // of a plain string
	changed bool   // bytes are the editor's own
	paged   bool
	pages   pages
}

// read returns the bytes of [from, to) that the string has. They must not be changed, and are valid until the next write.
func (s *editor) read(from, to int) []byte {
	from, to = min(from, s.length), min(to, s.length)
	if !s.paged {
		return s.bytes[from:to]
	}
	if !s.pages.need(from, to) || !s.m.Fits(to-from) {
		return nil
	}
	if b := s.pages.within(from, to); b != nil {
		return b
	}
	b := make([]byte, 0, to-from)
	for _, piece := range s.pages.pieces(from, to) {
		b = append(b, piece...)
	}
	return b
}

// pieces is read without a copy: it yields the bytes in pieces, each with its offset. REQUIRES: from < to <= s.length.
func (s *editor) pieces(from, to int) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		if !s.paged {
			yield(from, s.bytes[from:to])
		} else if s.pages.need(from, to) {
			s.pages.pieces(from, to)(yield)
		}
	}
}

// grow pads the string with zeros to at least n bytes. After false the operation must return: see Mutation.Fits.
func (s *editor) grow(n int) bool {
	if n <= s.length {
		return true
	}
	if !s.prepare(n) {
		return false
	}
	if s.length = n; s.paged {
		s.pages.write(n-1, []byte{0})
	}
	return true
}

// write replaces the bytes from an offset on. REQUIRES: the string has them.
func (s *editor) write(at int, b []byte) {
	switch {
	case !s.prepare(s.length):
	case s.paged:
		s.pages.write(at, b)
	default:
		copy(s.bytes[at:], b)
	}
}

// extend adds bytes at the end of the string, and creates it even if they are none.
func (s *editor) extend(tail []byte) {
	n := s.length + len(tail)
	switch {
	case !s.found:
		s.m.Write(0, tail)
	case s.paged || s.cuts(n):
		if at := s.length; len(tail) > 0 && s.grow(n) {
			s.write(at, tail)
		}
	case s.m.Fits(n):
		s.m.Append(0, object.Text{Bytes: s.bytes}, tail)
	}
}

// prepare makes a plain string ready to be changed, with a length of n bytes. It reports whether a script may take so much memory.
func (s *editor) prepare(n int) bool {
	switch {
	case s.paged, s.changed && n == len(s.bytes):
	case s.cuts(n):
		if !s.m.Fits(len(s.bytes)) { // the new zeros take no pages
			return false
		}
		s.paged, s.pages = true, pages{k: s.k, generation: object.GenerationOf(s.in.Stamp), plain: s.bytes}
	case !s.m.Fits(n):
		return false
	default:
		b := make([]byte, n)
		copy(b, s.bytes)
		s.bytes, s.changed = b, true
	}
	return true
}

// cuts reports whether a change that leaves a plain string with n bytes cuts it into pages.
func (s *editor) cuts(n int) bool {
	return n > pagedAbove && !s.k.KeepsSiblings && !s.in.NoPages
}

// parseAppend parses APPEND: https://redis.io/commands/append. The expiry stays. Like Redis it does not hold a new key to the limit: its
// value has passed as an argument.
func (l settings) parseAppend(args [][]byte, db uint8) (command.Op, resp.Value) {
	tail := args[2]
	return onRanges(args[1], db, func(s *editor) resp.Value {
		n := int64(s.length + len(tail))
		if s.found && n > l.maxString() {
			return resp.ErrStringTooLong.Value()
		}
		s.extend(tail)
		return resp.Int(n)
	})
}

// parseSetRange parses SETRANGE: https://redis.io/commands/setrange. The expiry stays.
func (l settings) parseSetRange(args [][]byte, db uint8) (command.Op, resp.Value) {
	offset, ok := resp.ParseInt(args[2])
	if !ok {
		return nil, resp.ErrNotInteger.Value()
	}
	if offset < 0 {
		return nil, resp.ErrOffsetRange.Value()
	}
	patch := args[3]
	return onRanges(args[1], db, func(s *editor) resp.Value {
		switch {
		case len(patch) == 0:
		case offset > l.maxString()-int64(len(patch)):
			return resp.ErrStringTooLong.Value()
		case s.grow(int(offset) + len(patch)):
			s.write(int(offset), patch)
		}
		return resp.Int(int64(s.length))
	})
}
