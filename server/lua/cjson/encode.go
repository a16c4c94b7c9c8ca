package cjson

import (
	"math"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

func (l *Library) encode(s *lua.State) int {
	checkOneArgument(s)
	e := encoder{s: s, lib: l, out: s.NewBuffer()}
	e.value(s.Arg(1))
	return s.Return(e.out.Value())
}

type encoder struct {
	s       *lua.State
	lib     *Library
	out     lua.Buffer
	nesting nesting
}

func (e *encoder) value(v lua.Value) {
	e.s.Meter.Step(valueSteps)
	switch v.Kind() {
	case lua.KindString:
		text, _ := v.Str()
		e.quoted(text)
	case lua.KindNumber:
		f, _ := v.Number()
		e.number(f)
	case lua.KindTable:
		e.table(v.Table())
	case lua.KindBool:
		e.out.Add(v.String())
	default:
		if !v.IsNil() && v.Userdata() != e.lib.null.Userdata() {
			e.refuse(v.Kind(), "type not supported")
		}
		e.out.Add("null")
	}
}

func (e *encoder) refuse(k lua.Kind, reason string) {
	e.s.Errorf("Cannot serialise %s: %s", k, reason)
}

func (e *encoder) table(t *lua.Table) {
	if !e.nesting.enter(&e.s.Meter, e.lib.encodeDepth) {
		e.s.Errorf("Cannot serialise, excessive nesting (%d)", e.nesting.depth)
	}
	if length := e.arrayLength(t); length > 0 {
		e.array(t, length)
	} else {
		e.object(t)
	}
	e.nesting.leave()
}

// arrayLength returns the highest index of t, or 0 if t is encoded as an object.
func (e *encoder) arrayLength(t *lua.Table) int {
	var highest, elements int64
	e.s.Each(t, func(key, _ lua.Value) bool {
		f, ok := key.Number()
		if !ok || f < 1 || f > math.MaxInt32 || f != math.Trunc(f) {
			highest = 0
			return false
		}
		highest = max(highest, int64(f))
		elements++
		return true
	})
	if ratio := int64(e.lib.sparseRatio); ratio == 0 || highest <= max(elements*ratio, int64(e.lib.sparseSafe)) {
		return int(highest)
	}
	if e.lib.sparseAsObject == off {
		e.refuse(lua.KindTable, "excessively sparse array")
	}
	return 0
}

func (e *encoder) array(t *lua.Table, length int) {
	separator := byte('[')
	for i := range length {
		e.out.AddByte(separator)
		separator = ','
		e.value(t.At(i + 1))
	}
	e.out.AddByte(']')
}

func (e *encoder) object(t *lua.Table) {
	e.out.AddByte('{')
	start := e.out.Len()
	e.s.Each(t, func(key, v lua.Value) bool {
		if e.out.Len() > start {
			e.out.AddByte(',')
		}
		e.key(key)
		e.out.AddByte(':')
		e.value(v)
		return true
	})
	e.out.AddByte('}')
}

func (e *encoder) key(key lua.Value) {
	if text, ok := key.Str(); ok {
		e.quoted(text)
		return
	}
	f, ok := key.Number()
	if !ok {
		e.refuse(key.Kind(), "table key must be a number or string")
	}
	e.out.AddByte('"')
	e.number(f)
	e.out.AddByte('"')
}

func (e *encoder) number(f float64) {
	switch finite := !math.IsInf(f, 0) && !math.IsNaN(f); {
	case finite && e.lib.digits < maxDigits:
		var digits [32]byte
		e.s.Meter.Step(valueSteps)
		e.out.AddBytes(lua.AppendG(digits[:0], f, e.lib.digits))
	case finite:
		e.out.AddNumber(f)
	case e.lib.encodeInvalid == off:
		e.refuse(lua.KindNumber, "must not be NaN or Inf")
	case e.lib.encodeInvalid == asNull:
		e.out.Add("null")
	case math.IsNaN(f):
		e.out.Add("nan") // never with a sign
	default:
		e.out.AddNumber(f)
	}
}

// A backslash and escapeLetters[i] stand for escapedBytes[i].
const (
	escapeLetters = `"\/bfnrt`
	escapedBytes  = "\"\\/\b\f\n\r\t"
)

// escapes has the letter that follows the backslash for each byte, or 0 if the byte stands for itself.
var escapes = func() (letters [256]byte) {
	for c := range letters {
		if i := strings.IndexByte(escapedBytes, byte(c)); i >= 0 {
			letters[c] = escapeLetters[i]
		} else if c < ' ' || c == 0x7f {
			letters[c] = 'u'
		}
	}
	return letters
}()

func (e *encoder) quoted(text string) {
	const hex = "0123456789abcdef"
	e.s.Meter.Step(len(text) / scannedPerStep)
	e.out.Grow(len(text) + 2)
	e.out.AddByte('"')
	done := 0
	for i := range len(text) {
		c := text[i]
		if escapes[c] == 0 {
			continue
		}
		e.s.Meter.Step(2)
		e.out.Add(text[done:i])
		done = i + 1
		escape := []byte{'\\', escapes[c], '0', '0', hex[c>>4], hex[c&15]}
		if escapes[c] != 'u' {
			escape = escape[:2]
		}
		e.out.AddBytes(escape)
	}
	e.out.Add(text[done:])
	e.out.AddByte('"')
}
