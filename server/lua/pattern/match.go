package pattern

import "strings"

// Span is the part subject[Start:End] of a subject.
type Span struct{ Start, End int }

// Matcher holds one compiled pattern and the captures of its last match. It
// reuses its storage from pattern to pattern, so a Matcher that is kept stops
// allocating. It keeps no reference to the pattern text or to a subject.
type Matcher struct {
	prog     program
	anchored bool
	choices  []choice // the backtrack stack
	spans    [MaxCaptures]Span
	work     tally

	text        []byte // a copy of the source of prog if it is short, or else empty
	compileWork int    // the work of compiling text
}

// choice is a quantifier that may still end somewhere else.
type choice struct {
	pc    int
	start int // where the quantifier began
	end   int // where it ends in the current attempt
}

// NewMatcher returns a Matcher without a pattern. Call Compile before Find.
// The Matcher starts with 3 KB of storage, which is enough for the usual
// patterns and is not reported to the meter.
func NewMatcher(meter Meter) *Matcher {
	return &Matcher{
		prog:    program{code: make([]instruction, 0, 64), sets: make([]byteSet, 0, 8)},
		choices: make([]choice, 0, 32),
		work:    tally{meter: meter},
		text:    make([]byte, 0, 64),
	}
}

// Compile sets the pattern. A leading "^" anchors it. A fault in the pattern is
// returned by the Find that reaches it.
func (m *Matcher) Compile(text string) {
	text, anchored := strings.CutPrefix(text, "^")
	m.CompileUnanchored(text)
	m.anchored = anchored
}

// CompileUnanchored is Compile with a leading "^" as an ordinary byte, which is
// the rule of string.gmatch.
func (m *Matcher) CompileUnanchored(text string) {
	m.anchored = false
	if m.holds(text) {
		m.work.pending = m.compileWork // the reported work must not depend on earlier calls
		return
	}
	m.work.pending, m.text = 0, m.text[:0]
	m.prog.compile(text, &m.work)
	m.choices = reserve(m.choices, m.prog.quantifiers, m.work.meter)
	if len(text) <= cap(m.text) {
		m.text, m.compileWork = append(m.text, text...), m.work.pending
	}
}

// Holds reports whether Compile(text) would find its work already done.
func (m *Matcher) Holds(text string) bool { return m.holds(strings.TrimPrefix(text, "^")) }

func (m *Matcher) holds(text string) bool { return text != "" && string(m.text) == text }

// Anchored reports whether the pattern matches only where a search begins.
func (m *Matcher) Anchored() bool { return m.anchored }

// Captures returns the number of captures in the pattern.
func (m *Matcher) Captures() int { return m.prog.captures }

// Capture returns capture i of the last successful Find, counting from 0.
func (m *Matcher) Capture(i int) (Span, CaptureKind) { return m.spans[i], m.prog.kinds[i] }

// Find returns the first match that starts at offset from or later. There is no
// match when from is greater than len(subject).
func (m *Matcher) Find(subject string, from int) (match Span, found bool, err error) {
	for start := from; start <= len(subject); start++ {
		if m.prog.first != nil && !m.anchored {
			start = span(subject, start, m.prog.first, false, &m.work)
		}
		if end, ok := m.run(subject, start); ok {
			match, found, err = Span{start, end}, m.prog.fault == nil, m.prog.fault
			break
		}
		if m.anchored {
			break
		}
	}
	m.work.flush()
	return match, found, err
}

// run reports whether the program gets to its last instruction from s[pos:],
// and at which offset.
func (m *Matcher) run(s string, pos int) (end int, ok bool) {
	code := m.prog.code
	m.choices = m.choices[:0]
	for pc := 0; ; pc++ {
		m.work.add(1)
		in := &code[pc]
		ok = true
		switch in.op {
		case opByte:
			ok = pos < len(s) && in.set.has(s[pos])
			pos++
		case opOptional:
			if pos < len(s) && in.set.has(s[pos]) {
				m.choices = append(m.choices, choice{pc, pos, pos + 1})
				pos++
			}
		case opLongest:
			if end := span(s, pos, in.set, true, &m.work); end > pos {
				m.choices = append(m.choices, choice{pc, pos, end})
				pos = end
			}
		case opShortest:
			m.choices = append(m.choices, choice{pc, pos, pos})
		case opOpen:
			m.spans[in.x] = Span{pos, pos}
		case opClose:
			m.spans[in.x].End = pos
		case opBackref:
			pos, ok = m.backref(s, pos, in.x)
		case opBalance:
			pos, ok = m.balance(s, pos, in.x, in.y)
		case opFrontier:
			ok = !in.set.has(byteAt(s, pos-1)) && in.set.has(byteAt(s, pos))
		case opAtEnd:
			ok = pos == len(s)
		case opFault, opAccept:
			return pos, true
		}
		if !ok {
			if pc, pos, ok = m.backtrack(s); !ok {
				return 0, false
			}
		}
	}
}

// backtrack moves the end of the latest quantifier that has another end to
// try. It returns that quantifier and its new end.
func (m *Matcher) backtrack(s string) (pc, pos int, ok bool) {
	for top := len(m.choices) - 1; top >= 0; top-- {
		c := &m.choices[top]
		in := &m.prog.code[c.pc]
		for end := c.end; ; {
			m.work.add(1)
			if in.op == opShortest {
				if end == len(s) || !in.set.has(s[end]) {
					break
				}
				end++
			} else {
				if end == c.start {
					break
				}
				end--
			}
			if in.follow == nil || end < len(s) && in.follow.has(s[end]) {
				c.end = end
				m.choices = m.choices[:top+1]
				return c.pc, end, true
			}
		}
	}
	return 0, 0, false
}

// span returns the end of the run of bytes from pos on whose membership in set
// equals member.
func span(s string, pos int, set *byteSet, member bool, work *tally) int {
	for {
		start, window := pos, s[:min(len(s), pos+batch)]
		for pos < len(window) && set.has(window[pos]) == member {
			pos++
		}
		work.add(pos - start)
		if pos-start < batch {
			return pos
		}
	}
}

func (m *Matcher) backref(s string, pos int, capture byte) (end int, ok bool) {
	if m.prog.kinds[capture] == Position {
		return 0, false
	}
	text := s[m.spans[capture].Start:m.spans[capture].End]
	return pos + len(text), hasPrefix(s[pos:], text, &m.work)
}

func (m *Matcher) balance(s string, pos int, opener, closer byte) (end int, ok bool) {
	if pos == len(s) || s[pos] != opener {
		return 0, false
	}
	depth := 1
	for pos++; pos < len(s); pos++ {
		m.work.add(1)
		// The closer comes first, because it may equal the opener.
		switch s[pos] {
		case closer:
			if depth--; depth == 0 {
				return pos + 1, true
			}
		case opener:
			depth++
		}
	}
	return 0, false
}

// byteAt treats the subject as surrounded by zero bytes, as a frontier does.
func byteAt(s string, i int) byte {
	if i < 0 || i >= len(s) {
		return 0
	}
	return s[i]
}
