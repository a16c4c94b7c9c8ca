package jsonpath

import (
	"cmp"
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"

	"github.com/rondokv/rondo/datatype/jsonvalue"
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

func (o *operand) holds(e *Evaluator, current *jsonvalue.Value) bool {
	return o.some(e, current, func(*jsonvalue.Value) bool { return true })
}

// some reports whether a value of the operand passes a test.
func (o *operand) some(e *Evaluator, current *jsonvalue.Value, test func(*jsonvalue.Value) bool) bool {
	switch {
	case o.literal != nil:
		return test(o.literal)
	case o.fromRoot:
		return slices.ContainsFunc(o.rootValues(e), func(v *jsonvalue.Value) bool { return !e.spend(1) || test(v) })
	}
	passed := false
	walk{e, o.steps, func(m Match) { passed = passed || test(m.Value) }}.from(Match{Value: current})
	return passed
}

// rootValues follows an operand that starts at $, once for each Select. Its values are kept, so they count as matches.
func (o *operand) rootValues(e *Evaluator) []*jsonvalue.Value {
	if values, known := e.fromRoot[o]; known {
		return values
	}
	var values []*jsonvalue.Value
	walk{e, o.steps, func(m Match) {
		values = append(values, m.Value)
		e.countMatch()
	}}.from(Match{Value: e.root})
	e.fromRoot[o] = values
	return values
}

// comparison holds if any value of the left side and any value of the right side pass. The parser turns != into the negation of ==.
type comparison struct {
	left, right operand
	operator    string
	pattern     *pattern // of =~ with a literal
}

func (c *comparison) holds(e *Evaluator, current *jsonvalue.Value) bool {
	return c.left.some(e, current, func(a *jsonvalue.Value) bool {
		return c.right.some(e, current, func(b *jsonvalue.Value) bool { return c.passes(e, a, b) })
	})
}

func (c *comparison) passes(e *Evaluator, a, b *jsonvalue.Value) bool {
	if a.Len() != b.Len() || e.Visit(a) != nil || e.Visit(b) != nil {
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
