package jsonvalue

import (
	"bytes"
	"math"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"
)

// Format is the whitespace of a text, as the options of JSON.GET set it. The zero Format is compact.
type Format struct {
	Indent  string // starts a line, once for each level
	Newline string // ends a line
	Space   string // follows a colon
}

// Append appends the compact text of v.
func (v *Value) Append(dst []byte) []byte {
	dst, _ = Format{}.Append(dst, v, math.MaxInt)
	return dst
}

// String returns the compact text of v.
func (v Value) String() string { return string(v.Append(nil)) }

// Append appends the text of v. It stops early and reports false once dst is longer than maxBytes.
func (f Format) Append(dst []byte, v *Value, maxBytes int) ([]byte, bool) {
	w := writer{Format: f, maxBytes: maxBytes}
	dst = w.value(dst, v, 0)
	return dst, len(dst) <= maxBytes
}

type writer struct {
	Format
	maxBytes int
}

func (w *writer) value(dst []byte, v *Value, level int) []byte {
	switch v.Kind {
	case Boolean:
		return strconv.AppendBool(dst, v.Bool())
	case Integer:
		if v.unsigned {
			return strconv.AppendUint(dst, v.bits, 10)
		}
		return strconv.AppendInt(dst, int64(v.bits), 10)
	case Float:
		return appendFloat(dst, v.Float())
	case String:
		return AppendString(dst, v.Text)
	case Raw:
		return append(dst, v.Text...)
	case Array:
		return append(w.children(append(dst, '['), v, level), ']')
	case Object:
		return append(w.children(append(dst, '{'), v, level), '}')
	}
	return append(dst, "null"...)
}

func (w *writer) children(dst []byte, v *Value, level int) []byte {
	for i := 0; i < v.Len() && len(dst) <= w.maxBytes; i++ {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = w.line(dst, level+1)
		if v.Kind == Object {
			dst = append(append(AppendString(dst, v.Members[i].Name), ':'), w.Space...)
		}
		dst = w.value(dst, v.Child(i), level+1)
	}
	if v.Len() == 0 || len(dst) > w.maxBytes {
		return dst
	}
	return w.line(dst, level)
}

func (w *writer) line(dst []byte, level int) []byte {
	dst = append(dst, w.Newline...)
	for ; w.Indent != "" && level > 0 && len(dst) <= w.maxBytes; level-- {
		dst = append(dst, w.Indent...)
	}
	return dst
}

// AppendString appends s as a JSON string. Invalid UTF-8 becomes U+FFFD.
func AppendString[S string | []byte](dst []byte, s S) []byte {
	dst, _ = jsontext.AppendQuote(dst, s) // the error only reports that replacement
	return dst
}

// appendFloat writes the shortest digits that identify f. The text has a point or an exponent, so it parses as a Float again.
func appendFloat(dst []byte, f float64) []byte {
	if size := math.Abs(f); size == 0 || 1e-5 <= size && size < 1e16 {
		dst = strconv.AppendFloat(dst, f, 'f', -1, 64)
		if f == math.Trunc(f) {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	// Go writes 1e+16 and 1e-07 where Redis writes 1e16 and 1e-7.
	dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
	exponent := bytes.LastIndexAny(dst, "e-") + 1
	return append(dst[:exponent], bytes.TrimLeft(dst[exponent:], "+0")...)
}
