package jsonvalue

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"
)

const (
	// MaxDepth limits how deeply arrays and objects nest. Redis has the same limit.
	MaxDepth = 128
	// MaxBytes limits the text of a value that is stored in one piece, such as an array or a string. A whole document can be longer.
	MaxBytes = 16 << 20
)

// The errors of the limits. Parse wraps ErrDepth in a SyntaxError.
var (
	ErrDepth = errors.New("nesting exceeds the limit of 128 levels")
	ErrSize  = errors.New("JSON value exceeds the limit of 16 MiB")
)

var (
	errEnd      = errors.New("unexpected end of the text")
	errTrailing = errors.New("trailing characters")
	errRange    = errors.New("number out of range")
	errBOM      = errors.New("the text starts with a byte order mark (BOM); send UTF-8 without a BOM")
	errUTF16    = errors.New("the text looks like UTF-16 or UTF-32; send UTF-8")
)

// SyntaxError says where and why a text is not accepted.
type SyntaxError struct {
	Line, Column int // from 1; columns count bytes
	Err          error
}

// Error returns the position and the reason.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("invalid JSON at line %d column %d: %v", e.Line, e.Column, e.Err)
}

// Unwrap returns the reason.
func (e *SyntaxError) Unwrap() error { return e.Err }

// Parse reads one value, which shares no memory with text. The error is a *SyntaxError.
//
// A repeated member name keeps its first position and its last value. An integer that does not fit 64 bits becomes a Float.
func Parse(text []byte) (Value, error) {
	// Most arguments and stored values are scalars, which need no decoder of their own.
	if len(text) > 0 && !opens(text[0]) && text[0] > ' ' && text[len(text)-1] > ' ' && jsontext.Value(text).IsValid() {
		if v, ok := scalar(text); ok {
			return v, nil
		}
	}
	p := parser{text: text, tokens: jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true))}
	var v Value
	if err := p.value(&v); err != nil {
		return Value{}, p.explain(err)
	}
	if rest := bytes.TrimLeft(text[p.offset():], " \t\r\n"); len(rest) > 0 {
		return Value{}, p.explain(errorAt(len(text)-len(rest), errTrailing))
	}
	return v, nil
}

// ParsedSize estimates the bytes that Parse allocates.
func ParsedSize(text []byte) int {
	const valueSize = 104
	values := 1
	if len(text) > 0 && text[0] != '"' {
		values += bytes.Count(text, []byte(",")) + bytes.Count(text, []byte("[")) + bytes.Count(text, []byte("{"))
	}
	return len(text) + values*valueSize
}

func opens(c byte) bool { return c == '{' || c == '[' }

type parser struct {
	text   []byte
	tokens *jsontext.Decoder
}

func (p *parser) offset() int { return int(p.tokens.InputOffset()) }

func (p *parser) value(v *Value) error {
	kind := p.tokens.PeekKind()
	if !opens(byte(kind)) {
		return p.scalar(v)
	}
	_, err := p.tokens.ReadToken()
	switch {
	case err != nil:
	case p.tokens.StackDepth() > MaxDepth:
		err = errorAt(p.offset()-1, ErrDepth)
	case kind == '{':
		err = p.members(v)
	default:
		err = p.items(v)
	}
	if err == nil {
		_, err = p.tokens.ReadToken()
	}
	return err
}

func (p *parser) members(v *Value) error {
	*v = Value{Kind: Object}
	index := IndexOf(v)
	for p.tokens.PeekKind() != '}' {
		name, err := p.tokens.ReadToken()
		if err != nil {
			return err
		}
		if err := p.value(index.Ensure(name.String())); err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) items(v *Value) error {
	*v = Value{Kind: Array}
	for p.tokens.PeekKind() != ']' {
		v.Items = append(v.Items, Value{})
		if err := p.value(&v.Items[len(v.Items)-1]); err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) scalar(v *Value) error {
	token, err := p.tokens.ReadValue()
	if err != nil {
		return err
	}
	value, ok := scalar(token)
	if !ok {
		return errorAt(p.offset()-len(token), errRange)
	}
	*v = value
	return nil
}

// scalar converts a valid token. It reports false for a number beyond the range of floats.
func scalar(token []byte) (Value, bool) {
	switch token[0] {
	case 'n':
		return Value{}, true
	case 't', 'f':
		return NewBool(token[0] == 't'), true
	case '"':
		if bytes.IndexByte(token, '\\') < 0 {
			return NewString(string(token[1 : len(token)-1])), true
		}
		text, err := jsontext.AppendUnquote(nil, token)
		return NewString(string(text)), err == nil
	}
	// Only a float can keep the sign of -0.
	if !bytes.ContainsAny(token, ".eE") && string(token) != "-0" {
		if n, err := strconv.ParseInt(string(token), 10, 64); err == nil {
			return NewInt(n), true
		}
		if n, err := strconv.ParseUint(string(token), 10, 64); err == nil {
			return Value{Kind: Integer, unsigned: true, bits: n}, true
		}
	}
	f, err := strconv.ParseFloat(string(token), 64)
	return NewFloat(f), err == nil
}

func errorAt(offset int, err error) error {
	return &jsontext.SyntacticError{ByteOffset: int64(offset), Err: err}
}

// explain gives an error its line and column. It names a wrong encoding, which the sender cannot see in an editor.
func (p *parser) explain(err error) *SyntaxError {
	offset := len(p.text)
	start := string(p.text[:min(2, len(p.text))])
	var syntactic *jsontext.SyntacticError
	switch {
	case bytes.HasPrefix(p.text, []byte("\xef\xbb\xbf")):
		offset, err = 0, errBOM
	case start == "\xff\xfe" || start == "\xfe\xff" || len(start) == 2 && (start[0] == 0 || start[1] == 0):
		offset, err = 0, errUTF16
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		err = errEnd
	case errors.As(err, &syntactic):
		offset, err = min(offset, int(syntactic.ByteOffset)), syntactic.Err
	}
	before := p.text[:offset]
	return &SyntaxError{Line: 1 + bytes.Count(before, []byte("\n")), Column: offset - bytes.LastIndexByte(before, '\n'), Err: err}
}
