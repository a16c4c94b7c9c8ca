package stringlib

import (
	"slices"

	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/pattern"
)

// matcherPool keeps the idle matchers of one State, least recently used first.
// A search allocates nothing, and a loop compiles each of its patterns once.
// Several matchers are in use at once when a callback of gsub searches.
type matcherPool struct {
	idle  []*matcher
	plain meter // for searches that need no matcher
}

// maxIdle limits the memory that stays with a State between programs.
const maxIdle = 4

// matcher connects a pattern.Matcher to a State.
type matcher struct {
	*pattern.Matcher
	meter
}

// meter implements pattern.Meter.
type meter struct {
	s     *lua.State
	grown bool // the matcher holds charged memory, which must not outlive the call
}

func (m *meter) Work(n int) { m.s.Meter.Step(n) }

func (m *meter) Grow(n int) {
	m.grown = true
	m.s.Meter.Charge(n)
}

// get returns the best matcher for compiling text. The caller must put it back.
func (p *matcherPool) get(s *lua.State, text string) *matcher {
	for i := len(p.idle) - 1; i >= 0; i-- {
		if m := p.idle[i]; m.Holds(text) || i == 0 && len(p.idle) == maxIdle {
			p.idle = slices.Delete(p.idle, i, i+1)
			return m
		}
	}
	m := &matcher{meter: meter{s: s}}
	m.Matcher = pattern.NewMatcher(&m.meter)
	return m
}

func (p *matcherPool) put(m *matcher) {
	if !m.grown && len(p.idle) < maxIdle {
		p.idle = append(p.idle, m)
	}
}

// next is Find, and raises the fault of a pattern.
func (m *matcher) next(subject string, from int) (pattern.Span, bool) {
	match, found, err := m.Find(subject, from)
	if err != nil {
		m.s.Errorf("%v", err)
	}
	return match, found
}

// capture returns capture i of a match. In a pattern without captures, the whole
// match is capture 0.
func (m *matcher) capture(i int, match pattern.Span) (span pattern.Span, isPosition bool) {
	if i >= m.Captures() {
		if i > 0 {
			m.s.Errorf("%v", pattern.ErrCaptureIndex)
		}
		return match, false
	}
	span, kind := m.Capture(i)
	if kind == pattern.Unclosed {
		m.s.Errorf("%v", pattern.ErrUnclosedCapture)
	}
	return span, kind == pattern.Position
}

// push pushes the first n captures, and returns n.
func (m *matcher) push(n int, subject string, match pattern.Span) int {
	for i := range n {
		if span, isPosition := m.capture(i, match); isPosition {
			m.s.Push(lua.Int(span.Start + 1))
		} else {
			m.s.Push(substring(m.s, subject, subject[span.Start:span.End]))
		}
	}
	return n
}

// pushAll pushes the captures, or else the whole match, and returns their number.
func (m *matcher) pushAll(subject string, match pattern.Span) int {
	return m.push(max(m.Captures(), 1), subject, match)
}

// resume returns where the search for the next match begins.
func resume(match pattern.Span) int { return max(match.End, match.Start+1) }

// searchArgs reads the arguments that find and match share.
func searchArgs(s *lua.State) (subject, text string, from int) {
	subject, text = s.CheckString(1), s.CheckString(2)
	return subject, text, min(max(absolute(subject, s.OptInt(3, 1))-1, 0), len(subject))
}

func (p *matcherPool) find(s *lua.State) int {
	subject, text, from := searchArgs(s)
	if s.Arg(4).Truthy() || pattern.IsPlain(text, &p.plain) {
		i := pattern.Index(subject[from:], text, &p.plain)
		if i < 0 {
			return s.Return(lua.Nil())
		}
		return s.Return(lua.Int(from+i+1), lua.Int(from+i+len(text)))
	}
	m := p.get(s, text)
	defer p.put(m)
	m.Compile(text)
	match, found := m.next(subject, from)
	if !found {
		return s.Return(lua.Nil())
	}
	s.Push(lua.Int(match.Start + 1))
	s.Push(lua.Int(match.End))
	return 2 + m.push(m.Captures(), subject, match)
}

func (p *matcherPool) match(s *lua.State) int {
	subject, text, from := searchArgs(s)
	m := p.get(s, text)
	defer p.put(m)
	m.Compile(text)
	match, found := m.next(subject, from)
	if !found {
		return s.Return(lua.Nil())
	}
	return m.pushAll(subject, match)
}

// gmatch takes a matcher from the pool for each match. A compiled pattern in
// the iterator would be memory that the Meter cannot see.
func (p *matcherPool) gmatch(s *lua.State) int {
	subject, text, from := s.CheckString(1), s.CheckString(2), 0
	iterator := func(s *lua.State) int {
		m := p.get(s, text)
		defer p.put(m)
		m.CompileUnanchored(text)
		match, found := m.next(subject, from)
		if !found {
			return 0
		}
		from = resume(match)
		return m.pushAll(subject, match)
	}
	return s.Return(s.NewFunction(iterator, lua.Literal(subject), lua.Literal(text)))
}
