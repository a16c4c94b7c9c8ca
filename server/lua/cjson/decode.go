package cjson

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/rondokv/rondo/server/lua"
)

func (l *Library) decode(s *lua.State) int {
	checkOneArgument(s)
	text := s.CheckString(1)
	if len(text) >= 2 && (text[0] == 0 || text[1] == 0) {
		s.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}
	d := decoder{s: s, lib: l, text: text}
	v := d.value()
	if d.peek() != 0 {
		d.unexpected("the end")
	}
	return s.Return(v)
}

type decoder struct {
	s       *lua.State
	lib     *Library
	text    string
	pos     int
	nesting nesting

	// The first fields of the unfinished objects wait in queue[:queued], so that a small object gets a table of the right size at once.
	queue  [32]field
	queued int
}

type field struct{ key, value lua.Value }

// A flaw is the name that an error message gives to malformed text. It is empty for good text.
type flaw string

const (
	badToken   flaw = "invalid token"
	badNumber  flaw = "invalid number"
	badEscape  flaw = "invalid escape code"
	badUnicode flaw = "invalid unicode escape code"
	unfinished flaw = "unexpected end of string"
)

// peek skips white space and returns the next byte, or 0 at the end.
func (d *decoder) peek() byte {
	for ; d.pos < len(d.text); d.pos++ {
		if c := d.text[d.pos]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
		d.s.Meter.Step(1)
	}
	return 0
}

// accept skips c if it comes next.
func (d *decoder) accept(c byte) bool {
	if d.peek() != c {
		return false
	}
	d.pos++
	return true
}

func (d *decoder) value() lua.Value {
	d.s.Meter.Step(valueSteps)
	c := d.peek()
	if c != '[' && c != '{' {
		return d.expectScalar("value")
	}
	d.pos++
	if !d.nesting.enter(&d.s.Meter, d.lib.decodeDepth) {
		d.s.Errorf("Found too many nested data structures (%d) at character %d", d.nesting.depth, d.pos)
	}
	var t *lua.Table
	switch {
	case c == '[' && !d.accept(']'):
		t = d.array()
	case c == '{' && !d.accept('}'):
		t = d.object()
	default:
		t = d.s.NewTable(0, 0)
	}
	d.nesting.leave()
	return t.Value()
}

// array reads one or more elements and the closing bracket.
func (d *decoder) array() *lua.Table {
	t := d.s.NewTable(0, 0)
	for more := true; more; more = d.accept(',') {
		d.s.SetAt(t, t.Len()+1, d.value())
	}
	if !d.accept(']') {
		d.unexpected("comma or array end")
	}
	return t
}

// object reads one or more fields and the closing brace.
func (d *decoder) object() *lua.Table {
	first, more := d.queued, true
	for ; more && d.queued < len(d.queue); more = d.accept(',') {
		f := d.field() // uses the rest of the queue, and leaves it empty
		d.queue[d.queued] = f
		d.queued++
	}
	t := d.s.NewTable(0, d.queued-first)
	for _, f := range d.queue[first:d.queued] {
		d.s.RawSet(t, f.key, f.value)
	}
	d.queued = first
	for ; more; more = d.accept(',') {
		f := d.field()
		d.s.RawSet(t, f.key, f.value)
	}
	if !d.accept('}') {
		d.unexpected("comma or object end")
	}
	return t
}

func (d *decoder) field() field {
	const want = "object key string"
	if d.peek() != '"' {
		d.unexpected(want)
	}
	key := d.expectScalar(want)
	if !d.accept(':') {
		d.unexpected("colon")
	}
	return field{key, d.value()}
}

func (d *decoder) expectScalar(want string) lua.Value {
	start := d.pos
	v, bad := d.scalar()
	if bad != "" {
		d.pos = start
		d.unexpected(want)
	}
	return v
}

// unexpected raises the error for the token at pos.
func (d *decoder) unexpected(want string) {
	start := d.pos
	d.s.Meter.Step((len(d.text) - start) / scannedPerStep) // finding the end of a bad token may have read that far
	found := punctuationName(at(d.text, start))
	if found == "" {
		v, bad := d.scalar()
		switch {
		case bad != "":
			found, start = string(bad), d.pos
		case v.Kind() == lua.KindUserdata:
			found = "T_NULL"
		default:
			found = "T_" + strings.ToUpper(v.Kind().String())
		}
	}
	d.s.Errorf("Expected %s but found %s at character %d", want, found, start+1)
}

func punctuationName(c byte) string {
	names := [...]string{"", "T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA", "T_END"}
	return names[1+strings.IndexByte("{}[]:,\x00", c)]
}

// scalar reads a string, a number, a boolean or null. If the text has a flaw, pos is left at the flaw.
func (d *decoder) scalar() (lua.Value, flaw) {
	rest := d.text[d.pos:]
	switch {
	case at(rest, 0) == '"':
		return d.quoted()
	case strings.HasPrefix(rest, "true"):
		d.pos += len("true")
		return lua.Bool(true), ""
	case strings.HasPrefix(rest, "false"):
		d.pos += len("false")
		return lua.Bool(false), ""
	case strings.HasPrefix(rest, "null"):
		d.pos += len("null")
		return d.lib.null, ""
	}
	if f, length := smallInteger(rest); length > 0 {
		d.pos += length
		return lua.Number(f), ""
	}
	return d.number(rest)
}

func (d *decoder) number(rest string) (lua.Value, flaw) {
	c, lenient := at(rest, 0), d.lib.decodeInvalid == on
	n := readNumeral(rest)
	d.s.Meter.Step(valueSteps + n.length)
	switch {
	case n.length > 0 && c != '.' && (lenient || !n.extended):
		d.pos += n.length
		return lua.Number(n.value), ""
	case isDigit(c) || c == '-' || c == '+' && lenient:
		return lua.Nil(), badNumber
	}
	return lua.Nil(), badToken
}

// quoted reads a string. pos is at its opening quote.
func (d *decoder) quoted() (lua.Value, flaw) {
	d.pos++
	run := d.plainRun()
	if at(d.text, d.pos) == '"' {
		d.pos++
		return d.s.CopyString(run), ""
	}
	out := d.s.NewBuffer()
	for ; ; run = d.plainRun() {
		out.Add(run)
		switch at(d.text, d.pos) {
		case 0:
			return lua.Nil(), unfinished
		case '"':
			d.pos++
			return out.Value(), ""
		}
		if bad := d.escape(&out); bad != "" {
			return lua.Nil(), bad
		}
	}
}

// endsRun has the bytes that do not stand for themselves inside a string.
var endsRun = [256]bool{0: true, '"': true, '\\': true}

// plainRun reads the bytes of a string up to the next one in endsRun.
func (d *decoder) plainRun() string {
	rest, n := d.text[d.pos:], 0
	for n < len(rest) && !endsRun[rest[n]] {
		n++
	}
	d.s.Meter.Step(2 + n/scannedPerStep)
	d.pos += n
	return rest[:n]
}

// escape reads the escape sequence at pos, and adds its meaning to out.
func (d *decoder) escape(out *lua.Buffer) flaw {
	rest := d.text[d.pos:]
	if letter := at(rest, 1); letter != 'u' {
		i := strings.IndexByte(escapeLetters, letter)
		if i < 0 {
			return badEscape
		}
		out.AddByte(escapedBytes[i])
		d.pos += 2
		return ""
	}
	r, length := codeUnit(rest), unitLength
	if utf16.IsSurrogate(r) {
		if r = utf16.DecodeRune(r, codeUnit(rest[unitLength:])); r == utf8.RuneError {
			return badUnicode
		}
		length += unitLength
	}
	if r < 0 {
		return badUnicode
	}
	var encoded [utf8.UTFMax]byte
	out.AddBytes(utf8.AppendRune(encoded[:0], r))
	d.pos += length
	return ""
}

const unitLength = len(`\u0000`)

// codeUnit returns the value of the \u escape at the start of text, or -1.
func codeUnit(text string) rune {
	if len(text) < unitLength || !strings.HasPrefix(text, `\u`) {
		return -1
	}
	unit, err := strconv.ParseUint(text[2:unitLength], 16, 16)
	if err != nil {
		return -1
	}
	return rune(unit)
}
