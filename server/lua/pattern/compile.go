package pattern

import (
	"errors"
	"unsafe"
)

// MaxCaptures is the largest number of captures in a pattern.
const MaxCaptures = 32

// The faults of a pattern. Their texts are the ones redis-server replies with.
var (
	ErrTrailingEscape  = errors.New("malformed pattern (ends with '%')")
	ErrUnclosedSet     = errors.New("malformed pattern (missing ']')")
	ErrBalanceArgs     = errors.New("unbalanced pattern")
	ErrFrontierSet     = errors.New("missing '[' after '%f' in pattern")
	ErrCaptureIndex    = errors.New("invalid capture index")
	ErrUnopenedCapture = errors.New("invalid pattern capture")
	ErrUnclosedCapture = errors.New("unfinished capture")
	ErrTooManyCaptures = errors.New("too many captures")
)

type opcode uint8

const (
	opByte     opcode = iota // one byte of set
	opOptional               // set?
	opLongest                // set*; set+ is opByte and opLongest
	opShortest               // set-
	opOpen                   // capture x starts here
	opClose                  // capture x ends here
	opBackref                // the text of capture x again
	opBalance                // %bxy
	opFrontier               // %f[set]
	opAtEnd                  // $
	opFault                  // the malformed rest of the pattern
	opAccept
)

type instruction struct {
	op   opcode
	x, y byte
	set  *byteSet
	// follow holds the bytes that the next instructions can start with. It is
	// nil when they might get anywhere without consuming a byte.
	follow *byteSet
}

// CaptureKind says what a capture yields.
type CaptureKind uint8

// The kinds of captures.
const (
	Text     CaptureKind = iota // the bytes from Start to End
	Position                    // "()": the offset Start
	Unclosed                    // no ")": using the capture is ErrUnclosedCapture
)

// program is a compiled pattern. Its last instruction is opAccept or opFault.
type program struct {
	code        []instruction
	sets        []byteSet // storage for the bracketed sets
	first       *byteSet  // like instruction.follow, for the whole program
	fault       error     // returned by opFault
	quantifiers int
	captures    int
	kinds       [MaxCaptures]CaptureKind
}

// compiler translates the text of one pattern.
type compiler struct {
	*program
	rest string // the text that is not compiled yet
	work *tally
}

// compile replaces the program and reuses its storage.
func (p *program) compile(text string, work *tally) {
	*p = program{code: p.code[:0], sets: p.sets[:0]}
	text = text[:span(text, 0, &literal[0], false, work)]
	c := compiler{program: p, rest: text, work: work}
	for c.rest != "" && p.fault == nil {
		p.fault = c.item()
	}
	if p.fault != nil {
		c.emit(instruction{op: opFault})
	} else {
		c.emit(instruction{op: opAccept})
	}
	p.predict()
}

// predict fills in first and follow, with which the matcher skips positions
// that cannot match.
func (p *program) predict() {
	var next *byteSet
	for i := len(p.code) - 1; i >= 0; i-- {
		in := &p.code[i]
		in.follow = next
		switch in.op {
		case opByte:
			next = in.set
		case opBalance:
			next = &literal[in.x]
		case opOpen, opClose:
		default:
			next = nil
		}
	}
	p.first = next
}

func (c *compiler) emit(in instruction) {
	c.work.add(1)
	c.code = append(reserve(c.code, len(c.code)+1, c.work.meter), in)
}

// reserve returns s with a capacity of at least n, and charges for growth.
// The old array is not deducted, because instructions may point into it.
func reserve[T any](s []T, n int, meter Meter) []T {
	if n <= cap(s) {
		return s
	}
	n = max(n, 2*cap(s))
	var element T
	meter.Grow(n * int(unsafe.Sizeof(element)))
	return append(make([]T, 0, n), s...)
}

// take consumes one byte. It returns 0, which no pattern contains, at the end.
func (c *compiler) take() byte {
	if c.rest == "" {
		return 0
	}
	b := c.rest[0]
	c.rest = c.rest[1:]
	return b
}

// skip consumes the next byte if it is b.
func (c *compiler) skip(b byte) bool {
	if c.rest == "" || c.rest[0] != b {
		return false
	}
	c.rest = c.rest[1:]
	return true
}

func (c *compiler) item() error {
	switch b := c.take(); {
	case b == '%':
		return c.escape()
	case b == '(':
		return c.openCapture()
	case b == ')':
		return c.closeCapture()
	case b == '[':
		set, err := c.bracket()
		if err != nil {
			return err
		}
		c.quantified(set)
	case b == '.':
		c.quantified(anyByte)
	case b == '$' && c.rest == "":
		c.emit(instruction{op: opAtEnd})
	default:
		c.quantified(&literal[b])
	}
	return nil
}

// quantified compiles a set with the quantifier that may come next.
func (c *compiler) quantified(set *byteSet) {
	in := instruction{op: opByte, set: set}
	switch {
	case c.skip('+'):
		c.emit(in)
		in.op = opLongest
	case c.skip('*'):
		in.op = opLongest
	case c.skip('-'):
		in.op = opShortest
	case c.skip('?'):
		in.op = opOptional
	}
	if in.op != opByte {
		c.quantifiers++
	}
	c.emit(in)
}

// escape compiles an item after its "%".
func (c *compiler) escape() error {
	switch b := c.take(); {
	case b == 0:
		return ErrTrailingEscape
	case b == 'b':
		x, y := c.take(), c.take()
		if y == 0 {
			return ErrBalanceArgs
		}
		c.emit(instruction{op: opBalance, x: x, y: y})
	case b == 'f':
		if !c.skip('[') {
			return ErrFrontierSet
		}
		set, err := c.bracket()
		if err != nil {
			return err
		}
		c.emit(instruction{op: opFrontier, set: set})
	case '0' <= b && b <= '9':
		if b == '0' || int(b-'0') > c.captures || c.kinds[b-'1'] == Unclosed {
			return ErrCaptureIndex
		}
		c.emit(instruction{op: opBackref, x: b - '1'})
	default:
		c.quantified(&escaped[b])
	}
	return nil
}

func (c *compiler) openCapture() error {
	if c.captures == MaxCaptures {
		return ErrTooManyCaptures
	}
	c.kinds[c.captures] = Unclosed
	if c.skip(')') {
		c.kinds[c.captures] = Position
	}
	c.emit(instruction{op: opOpen, x: byte(c.captures)})
	c.captures++
	return nil
}

func (c *compiler) closeCapture() error {
	for i := c.captures - 1; i >= 0; i-- {
		if c.kinds[i] == Unclosed {
			c.kinds[i] = Text
			c.emit(instruction{op: opClose, x: byte(i)})
			return nil
		}
	}
	return ErrUnopenedCapture
}

// bracket compiles a set after its "[".
func (c *compiler) bracket() (*byteSet, error) {
	negated := c.skip('^')
	size := c.bracketSize()
	if size < 0 {
		return nil, ErrUnclosedSet
	}
	var set byteSet
	for body := c.rest[:size]; body != ""; {
		c.work.add(1)
		switch {
		case body[0] == '%':
			// A range that ends in "%" can leave a lone "%" at the end of the
			// body, as in [#-%%]. That "%" escapes the closing bracket.
			b := byte(']')
			if len(body) > 1 {
				b = body[1]
			}
			set.addSet(&escaped[b])
			body = body[min(2, len(body)):]
		case len(body) >= 3 && body[1] == '-':
			set.addRange(body[0], body[2])
			body = body[3:]
		default:
			set.addSet(&literal[body[0]])
			body = body[1:]
		}
	}
	if negated {
		set.invert()
	}
	c.rest = c.rest[size+1:]
	c.sets = append(reserve(c.sets, len(c.sets)+1, c.work.meter), set)
	return &c.sets[len(c.sets)-1], nil
}

// bracketSize returns the offset of the "]" that closes a set, or -1. A "]"
// that is first or escaped is a member of the set.
func (c *compiler) bracketSize() int {
	for i := 0; i < len(c.rest); i++ {
		c.work.add(1)
		if c.rest[i] == '%' {
			i++
		} else if c.rest[i] == ']' && i > 0 {
			return i
		}
	}
	return -1
}
