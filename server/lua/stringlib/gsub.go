package stringlib

import (
	"strings"

	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/pattern"
)

// substitution is one call of gsub.
type substitution struct {
	*matcher
	subject string
	out     lua.Buffer
}

func (p *matcherPool) gsub(s *lua.State) int {
	subject, text := s.CheckString(1), s.CheckString(2)
	limit := len(subject) + 1
	if !s.Arg(4).IsNil() {
		limit = s.CheckInt32(4)
	}
	replacement := s.Arg(3)
	template, isTemplate := s.ToString(replacement)
	if !isTemplate && replacement.Table() == nil && replacement.Function() == nil {
		s.ArgError(3, "string/function/table expected")
	}

	g := substitution{matcher: p.get(s, text), subject: subject, out: s.NewBuffer()}
	defer p.put(g.matcher)
	g.Compile(text)
	if g.Anchored() {
		limit = min(limit, 1)
	}
	count, copied := 0, 0
	for from := 0; count < limit; count++ {
		match, found := g.next(subject, from)
		if !found {
			break
		}
		g.out.Add(subject[copied:match.Start])
		if isTemplate {
			g.expand(template, match)
		} else {
			g.lookUp(replacement, match)
		}
		from, copied = resume(match), match.End
	}
	if count == 0 {
		return s.Return(lua.Literal(subject), lua.Int(0))
	}
	g.out.Add(subject[copied:])
	return s.Return(g.out.Value(), lua.Int(count))
}

// expand appends a replacement string, in which %0 to %9 stand for captures.
func (g *substitution) expand(template string, match pattern.Span) {
	for template != "" {
		g.s.Meter.Step(2)
		if template[0] != '%' {
			i := strings.IndexByte(template, '%')
			if i < 0 {
				i = len(template)
			}
			g.out.Add(template[:i])
			template = template[i:]
			continue
		}
		if len(template) == 1 {
			g.out.AddByte(0) // redis-server takes the terminator of a C string as the escaped byte
			return
		}
		switch c := template[1]; {
		case c == '0':
			g.addSpan(match)
		case isDigit(c):
			if span, isPosition := g.capture(int(c-'1'), match); isPosition {
				g.out.AddNumber(float64(span.Start + 1))
			} else {
				g.addSpan(span)
			}
		default:
			g.out.AddByte(c)
		}
		template = template[2:]
	}
}

// lookUp appends the value that a table or a function has for the captures.
func (g *substitution) lookUp(source lua.Value, match pattern.Span) {
	s := g.s
	// The copies of the captures must stop counting, or a long subject would
	// pass the memory limit with strings that are garbage.
	mark, height := s.Meter.Mark(), len(s.Stack())
	if source.Table() != nil {
		g.push(1, g.subject, match)
		s.Push(s.Get(source, s.Stack()[height]))
	} else {
		s.Push(source)
		if results := s.CallStack(g.pushAll(g.subject, match)); results == 0 {
			s.Push(lua.Nil())
		} else {
			s.Pop(results - 1)
		}
	}
	s.Meter.ReleaseSince(mark)

	stack := s.Stack()
	g.addValue(stack[len(stack)-1], match)
	s.Pop(len(stack) - height)
}

func (g *substitution) addValue(v lua.Value, match pattern.Span) {
	if text, ok := v.Str(); ok {
		g.out.Add(text)
	} else if number, ok := v.Number(); ok {
		g.out.AddNumber(number)
	} else if !v.Truthy() {
		g.addSpan(match)
	} else {
		g.s.Errorf("invalid replacement value (a %s)", v.Kind())
	}
}

func (g *substitution) addSpan(span pattern.Span) { g.out.Add(g.subject[span.Start:span.End]) }
