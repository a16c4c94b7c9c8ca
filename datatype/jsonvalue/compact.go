package jsonvalue

import (
	"bytes"
	"iter"

	"github.com/go-json-experiment/json/jsontext"
)

// Compact returns a Raw value with the text that Parse and Append would give, without building the value. It reports false if the text
// needs Parse, because it is not accepted or repeats a member name.
func Compact(text []byte) (Value, bool) {
	if !jsontext.Value(text).IsValid() {
		return Value{}, false
	}
	c := compactor{text: text}
	depth, deepest := 0, 0
	for i, end := 0, 0; i < len(text); i = end {
		end = i + 1
		switch text[i] {
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			depth--
		case ',', ':':
		case ' ', '\t', '\r', '\n':
			c.cut(i, end)
		default:
			end = scalarEnd(text, i)
			if !c.normalize(i, end) {
				return Value{}, false
			}
		}
	}
	return Value{Kind: Raw, Text: string(c.done) + string(text[c.next:]), bits: uint64(deepest)}, deepest <= MaxDepth
}

// CompactSize estimates the bytes that Compact allocates. It remembers names to find repetitions.
func CompactSize(text []byte) int { return len(text) + 48*bytes.Count(text, []byte(":")) }

// compactor edits a text from left to right. The result so far is done, followed by the text from next on.
type compactor struct {
	text, done []byte
	next       int
}

func (c *compactor) cut(from, to int) {
	if c.done == nil {
		c.done = make([]byte, 0, len(c.text))
	}
	c.done, c.next = append(c.done, c.text[c.next:from]...), to
}

// normalize spells a scalar as Append does. It reports false for a number beyond the range of floats.
func (c *compactor) normalize(from, to int) bool {
	if hasOneSpelling(c.text[from:to]) {
		return true
	}
	v, ok := scalar(c.text[from:to])
	if ok {
		c.cut(from, to)
		c.done = v.Append(c.done)
	}
	return ok
}

func hasOneSpelling(token []byte) bool {
	const digitsOfAnyInt = 18
	switch token[0] {
	case '"':
		return bytes.IndexByte(token, '\\') < 0
	case 't', 'f', 'n':
		return true
	}
	for _, c := range token[1:] {
		if c < '0' || c > '9' {
			return false
		}
	}
	return len(token) <= digitsOfAnyInt && string(token) != "-0"
}

// Children yields the name and the text of each member of an object, or the text of each item of an array. It does not validate: if text
// is not compact JSON, the results are arbitrary parts of it.
func Children(text []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, text []byte) bool) {
		for i := 1; i < len(text)-1; {
			var name []byte
			end := valueEnd(text, i)
			if text[0] == '{' && end < len(text)-1 {
				name, i = unquote(text[i:end]), end+1
				end = valueEnd(text, i)
			}
			if !yield(name, text[i:end]) {
				return
			}
			i = end + 1
		}
	}
}

func unquote(token []byte) []byte {
	if len(token) >= 2 && bytes.IndexByte(token, '\\') < 0 {
		return token[1 : len(token)-1]
	}
	name, _ := jsontext.AppendUnquote(nil, token) // Children does not validate
	return name
}

// valueEnd returns the index after the value that begins at i.
func valueEnd(text []byte, i int) int {
	if !opens(text[i]) {
		return scalarEnd(text, i)
	}
	for depth := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = stringEnd(text, i) - 1
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			if depth == 0 {
				return i + 1
			}
		}
	}
	return len(text)
}

func scalarEnd(text []byte, i int) int {
	if text[i] == '"' {
		return stringEnd(text, i)
	}
	for i++; i < len(text); i++ {
		if c := text[i]; c <= ' ' || c == ',' || c == '}' || c == ']' {
			break
		}
	}
	return i
}

func stringEnd(text []byte, i int) int {
	for i++; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}
