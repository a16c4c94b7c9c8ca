package stringlib

import (
	"math"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

const (
	directiveSteps = 20
	// longString is the length from which a plain %s keeps zero bytes.
	longString = 100
)

func format(s *lua.State) int {
	rest := s.CheckString(1)
	out := s.NewBuffer()
	for arg := 1; ; {
		i := strings.IndexByte(rest, '%')
		if i < 0 {
			out.Add(rest)
			return s.Return(out.Value())
		}
		s.Meter.Step(directiveSteps)
		out.Add(rest[:i])
		if rest = rest[i+1:]; strings.HasPrefix(rest, "%") {
			out.AddByte('%')
			rest = rest[1:]
			continue
		}
		if arg++; arg > s.NArgs() {
			s.ArgError(arg, "no value")
		}
		var d directive
		var err error
		if rest, err = d.parse(rest); err != nil {
			s.Errorf("%v", err)
		}
		addField(s, &out, &d, arg)
	}
}

// addField appends argument number arg as the directive says.
func addField(s *lua.State, out *lua.Buffer, d *directive, arg int) {
	var scratch [128]byte
	switch buf := scratch[:0]; d.verb {
	case 'c':
		out.AddBytes(d.char(buf, s.CheckNumber(arg)))
	case 'd', 'i', 'o', 'u', 'x', 'X':
		out.AddBytes(d.integer(buf, s.CheckNumber(arg)))
	case 'e', 'E', 'f', 'g', 'G':
		x := s.CheckNumber(arg)
		// Exact conversion takes time in proportion to the exponent and the digits.
		_, exponent := math.Frexp(x)
		s.Meter.Step(8 * (max(exponent, -exponent) + max(d.precision, 0)))
		out.AddBytes(d.float(buf, x))
	case 'q':
		addQuoted(s, out, s.CheckString(arg))
	case 's':
		if text := s.CheckString(arg); d.precision == noPrecision && len(text) >= longString {
			out.Add(text)
		} else {
			out.AddBytes(d.text(buf, text))
		}
	case 0:
		s.Errorf("invalid option '%%' to 'format'")
	default:
		s.Errorf("invalid option '%%%s' to 'format'", []byte{d.verb})
	}
}

// addQuoted appends text as a string literal of Lua.
func addQuoted(s *lua.State, out *lua.Buffer, text string) {
	out.Grow(len(text) + 2)
	out.AddByte('"')
	copied := 0
	for i := range len(text) {
		s.Meter.Step(1)
		var escape string
		switch text[i] {
		case 0:
			escape = `\000`
		case '\r':
			escape = `\r`
		case '\n':
			escape = "\\\n"
		case '"':
			escape = `\"`
		case '\\':
			escape = `\\`
		default:
			continue
		}
		out.Add(text[copied:i])
		out.Add(escape)
		copied = i + 1
	}
	out.Add(text[copied:])
	out.AddByte('"')
}
