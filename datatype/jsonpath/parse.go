package jsonpath

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/rondokv/rondo/datatype/jsonvalue"
)

const (
	maxBytes   = 64 << 10
	maxNesting = 64 // of filters, parentheses and negations

	spaces = " \t\r\n"
	// delimiters end a name that has no quotes. More characters do so within a filter.
	delimiters       = spaces + ".[]()*,'\"\x00"
	filterDelimiters = delimiters + "=!<>&|"
)

// SyntaxError says where and why a path is invalid.
type SyntaxError struct {
	Position int // in bytes, from 1
	Reason   string
}

// Error returns the position and the reason.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("invalid path at position %d: %s", e.Position, e.Reason)
}

// Parse reads a path. The error is a *SyntaxError.
func Parse(text string) (Path, error) {
	if len(text) > maxBytes {
		return Path{}, &SyntaxError{Position: maxBytes + 1, Reason: "the path exceeds the limit of 64 KiB"}
	}
	p, path := parser{text: text}, Path{Text: text, Legacy: true}
	switch {
	case text == ".":
		return path, nil
	case text == "$" || strings.HasPrefix(text, "$.") || strings.HasPrefix(text, "$["):
		p.at, path.Legacy = 1, false
	case p.peek() != '.' && p.peek() != '[':
		path.steps = []selector{p.name()}
	}
	path.steps = p.steps(path.steps)
	p.skip(spaces)
	if p.at < len(text) {
		p.fail(p.at, "expected '.' or '['")
	}
	if p.err != nil {
		return Path{}, p.err
	}
	path.usesRoot = p.usesRoot
	return path, nil
}

// parser keeps its first error and then stands at the end of the text, which ends every loop.
type parser struct {
	text        string
	at          int
	nesting     int
	patternSize int // of all regular expressions
	usesRoot    bool
	err         error
}

func (p *parser) fail(at int, reason string) {
	if p.err == nil {
		p.err = &SyntaxError{Position: at + 1, Reason: reason}
	}
	p.at = len(p.text)
}

// peek returns 0 at the end.
func (p *parser) peek() byte {
	if p.at == len(p.text) {
		return 0
	}
	return p.text[p.at]
}

func (p *parser) skip(characters string) {
	p.at = len(p.text) - len(strings.TrimLeft(p.text[p.at:], characters))
}

// take skips spaces, and then the token if it comes next.
func (p *parser) take(token string) bool {
	p.skip(spaces)
	found := strings.HasPrefix(p.text[p.at:], token)
	if found {
		p.at += len(token)
	}
	return found
}

func (p *parser) expect(token string) {
	if !p.take(token) {
		p.fail(p.at, "expected '"+token+"'")
	}
}

func (p *parser) steps(steps []selector) []selector {
	for {
		switch {
		case p.take(".."):
			steps = append(steps, descent{})
		case !p.take(".") && p.peek() != '[':
			return steps
		}
		if p.take("[") {
			steps = append(steps, p.brackets())
		} else {
			steps = append(steps, p.name())
		}
	}
}

func (p *parser) name() selector {
	if p.take("*") {
		return wildcard{}
	}
	name, ends := p.text[p.at:], delimiters
	if p.nesting > 0 {
		ends = filterDelimiters
	}
	if n := strings.IndexAny(name, ends); n >= 0 {
		name = name[:n]
	}
	switch {
	case name == "":
		p.fail(p.at, "expected a member name")
	case !utf8.ValidString(name):
		p.fail(p.at, "invalid UTF-8 in a member name")
	default:
		p.at += len(name)
	}
	return member(name)
}

func (p *parser) brackets() selector {
	all := union{p.selector()}
	for p.take(",") {
		all = append(all, p.selector())
	}
	p.expect("]")
	if len(all) == 1 {
		return all[0]
	}
	return all
}

func (p *parser) selector() selector {
	switch {
	case p.take("*"):
		return wildcard{}
	case p.take("?"):
		return filter{p.or()}
	case p.atQuote():
		return member(p.quoted(p.stringEscape))
	case strings.IndexByte("-:0123456789", p.peek()) < 0:
		p.fail(p.at, "expected a quoted name, an index, a slice, '*' or '?'")
	}
	start := p.integer(0)
	if !p.take(":") {
		return index(start)
	}
	s := slice{start: start, end: p.integer(math.MaxInt), step: 1}
	if p.take(":") {
		at := p.at
		s.step = p.integer(1)
		if s.step <= 0 {
			p.fail(at, "the step of a slice must be positive")
		}
	}
	return s
}

func (p *parser) integer(omitted int) int {
	p.skip(spaces)
	start := p.at
	p.skip("-0123456789")
	if p.at == start {
		return omitted
	}
	n, err := strconv.Atoi(p.text[start:p.at])
	if err != nil {
		p.fail(start, "expected a 64-bit integer")
	}
	return n
}

func (p *parser) atQuote() bool { return p.peek() == '"' || p.peek() == '\'' }

// quoted reads a string. escape is called at each backslash, and returns the text that the escape stands for.
func (p *parser) quoted(escape func() string) string {
	start, quote := p.at, p.peek()
	var text []byte
	for p.at++; p.at < len(p.text) && p.peek() != quote; {
		if p.peek() == '\\' {
			text = append(text, escape()...)
		} else {
			text = append(text, p.peek())
			p.at++
		}
	}
	switch {
	case p.at == len(p.text):
		p.fail(start, "the string has no closing quote")
	case !utf8.Valid(text):
		p.fail(start, "invalid UTF-8 in a string")
	default:
		p.at++
	}
	return string(text)
}

// stringEscape reads \' or an escape of JSON (RFC 9535, section 2.3.1.2).
func (p *parser) stringEscape() string {
	rest := p.text[p.at:]
	if strings.HasPrefix(rest, `\'`) {
		p.at += 2
		return "'"
	}
	for _, n := range [...]int{len(`\n`), len(`\u00e9`), len(`\ud83d\ude00`)} {
		if v, err := jsonvalue.Parse([]byte(`"` + rest[:min(n, len(rest))] + `"`)); err == nil {
			p.at += n
			return v.Text
		}
	}
	p.fail(p.at, `invalid escape; write a backslash as \\`)
	return ""
}

// patternEscape reads only an escaped quote or backslash, so \d and \b reach a regular expression unchanged.
func (p *parser) patternEscape() string {
	if p.at+1 < len(p.text) && strings.IndexByte(`\'"`, p.text[p.at+1]) >= 0 {
		p.at++
	}
	p.at++
	return p.text[p.at-1 : p.at]
}

func (p *parser) or() condition  { return p.chain("||", p.and) }
func (p *parser) and() condition { return p.chain("&&", p.condition) }

func (p *parser) chain(operator string, term func() condition) condition {
	terms := []condition{term()}
	for p.take(operator) {
		terms = append(terms, term())
	}
	if len(terms) == 1 {
		return terms[0]
	}
	return junction{terms: terms, decisive: operator == "||"}
}

func (p *parser) condition() condition {
	p.nesting++
	defer func() { p.nesting-- }()
	switch {
	case p.nesting > maxNesting:
		p.fail(p.at, "the filter exceeds the limit of 64 levels")
	case p.take("!"):
		return negation{p.condition()}
	case p.take("("):
		inner := p.or()
		p.expect(")")
		return inner
	}
	left := p.operand(p.stringEscape)
	for _, operator := range [...]string{"==", "!=", "<=", ">=", "<", ">", "=~"} {
		if p.take(operator) {
			return p.comparison(left, operator)
		}
	}
	if left.literal != nil {
		p.fail(p.at, "expected a comparison operator")
	}
	return &left
}

func (p *parser) comparison(left operand, operator string) condition {
	p.skip(spaces)
	start, escape := p.at, p.stringEscape
	if operator == "=~" {
		escape = p.patternEscape
	}
	c := &comparison{left: left, operator: operator, right: p.operand(escape)}
	switch {
	case operator == "!=":
		c.operator = "=="
		return negation{c}
	case operator == "=~" && c.right.literal != nil:
		c.pattern = compile(c.right.literal.Text)
		p.patternSize += c.pattern.size
		if c.pattern.err != nil {
			p.fail(start, c.pattern.err.Error())
		} else if p.patternSize > maxPatternSize {
			p.fail(start, errPatternSize.Error())
		}
	}
	return c
}

func (p *parser) operand(escape func() string) operand {
	switch {
	case p.take("@"):
		return operand{steps: p.steps(nil)}
	case p.take("$"):
		p.usesRoot = true
		return operand{steps: p.steps(nil), fromRoot: true}
	case p.atQuote():
		return operand{literal: new(jsonvalue.NewString(p.quoted(escape)))}
	}
	start := p.at
	if !p.take("true") && !p.take("false") && !p.take("null") {
		p.skip("+-.0123456789eE")
	}
	literal, err := jsonvalue.Parse([]byte(p.text[start:p.at]))
	if err != nil {
		p.fail(start, "expected '@', '$', a string, a number, true, false or null")
	}
	return operand{literal: &literal}
}
