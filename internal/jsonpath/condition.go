package jsonpath

import (
	"cmp"
	"errors"
	"regexp"
	"regexp/syntax"

	"github.com/rondokv/rondo/internal/jsonvalue"
)

// condition is the expression of a filter. current is the value of @.
type condition interface {
	holds(e *Evaluator, current *jsonvalue.Value) bool
}

// junction is a chain of || if decisive is true, and a chain of && if it is false.
type junction struct {
	terms    []condition
	decisive bool
}

func (c junction) holds(e *Evaluator, current *jsonvalue.Value) bool {
	for _, term := range c.terms {
		if !e.spend(1) || term.holds(e, current) == c.decisive {
			return c.decisive
		}
	}
	return !c.decisive
}

type negation struct{ condition }

func (c negation) holds(e *Evaluator, current *jsonvalue.Value) bool {
	return e.spend(1) && !c.condition.holds(e, current)
}

// operand is a literal or a path. As a condition, it tests that the path has a match.
type operand struct {
	literal  *jsonvalue.Value
	steps    []selector
	fromRoot bool
}

// resolved is the matches of an operand.
type resolved struct {
	last    *jsonvalue.Value
	matches int
}

func (o *operand) holds(e *Evaluator, current *jsonvalue.Value) bool {
	return o.resolve(e, current).matches > 0
}

func (o *operand) resolve(e *Evaluator, current *jsonvalue.Value) resolved {
	switch {
	case o.literal != nil:
		return resolved{o.literal, 1}
	case !o.fromRoot:
		return o.follow(e, current)
	}
	r, known := e.fromRoot[o]
	if !known {
		r = o.follow(e, e.root)
		e.fromRoot[o] = r
	}
	return r
}

func (o *operand) follow(e *Evaluator, start *jsonvalue.Value) (r resolved) {
	walk{e, o.steps, func(m Match) { r = resolved{m.Value, r.matches + 1} }}.from(Match{Value: start})
	return r
}

// comparison is false unless each side is exactly one value. The parser turns != into the negation of ==.
type comparison struct {
	left, right operand
	operator    string
	pattern     *pattern // of =~ with a literal
}

func (c *comparison) holds(e *Evaluator, current *jsonvalue.Value) bool {
	left, right := c.left.resolve(e, current), c.right.resolve(e, current)
	a, b := left.last, right.last
	if left.matches != 1 || right.matches != 1 || a.Len() != b.Len() || e.Visit(a) != nil || e.Visit(b) != nil {
		return false
	}
	if c.operator == "=~" {
		return a.Kind == jsonvalue.String && b.Kind == jsonvalue.String && c.patternOf(e, b.Text).matches(e, a.Text)
	}
	order, ok := compare(a, b)
	switch c.operator {
	case "<":
		return ok && order < 0
	case "<=":
		return ok && order <= 0
	case ">":
		return ok && order > 0
	case ">=":
		return ok && order >= 0
	}
	return ok && order == 0
}

// compare orders two numbers or two strings. Other values are comparable only if they are equal.
func compare(a, b *jsonvalue.Value) (order int, ok bool) {
	x, exactX := a.Int()
	y, exactY := b.Int()
	switch {
	case exactX && exactY:
		return cmp.Compare(x, y), true
	case a.IsNumber() && b.IsNumber():
		return cmp.Compare(a.Float(), b.Float()), true
	case a.Kind == jsonvalue.String && b.Kind == jsonvalue.String:
		return cmp.Compare(a.Text, b.Text), true
	}
	return 0, a.Equal(b)
}

func (c *comparison) patternOf(e *Evaluator, text string) *pattern {
	if c.pattern != nil {
		return c.pattern
	}
	if e.pattern == nil || e.pattern.text != text {
		e.pattern = compile(text)
		e.spend(compileSteps * (min(len(text), maxPatternSize) + e.pattern.size))
	}
	return e.pattern
}

const (
	// maxPatternSize limits the text of a regular expression, and its size with all repetitions written out.
	maxPatternSize = 4096
	// compileSteps is the work to compile one unit of that size.
	compileSteps = 32
)

var errPatternSize = errors.New("the regular expression is too large")

// pattern is a regular expression. If err is set, it matches nothing.
type pattern struct {
	text string
	size int
	re   *regexp.Regexp
	err  error
}

func compile(text string) *pattern {
	p := &pattern{text: text, err: errPatternSize}
	if len(text) > maxPatternSize {
		return p
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		p.err = err
	} else if size := expandedSize(tree); size <= maxPatternSize {
		p.size = size
		p.re, p.err = regexp.Compile(text)
	}
	return p
}

func expandedSize(re *syntax.Regexp) int {
	size := 0
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += expandedSize(sub)
	}
	return 1 + size*max(1, re.Min, re.Max)
}

// matches pays in advance, since a search cannot be interrupted. Its worst case is the product of the two sizes.
func (p *pattern) matches(e *Evaluator, text string) bool {
	return p.err == nil && e.spend((len(text)+1)*p.size/4) && p.re.MatchString(text)
}
