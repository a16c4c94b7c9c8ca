package object

import (
	"bytes"
	"slices"
)

// Span is the range [Lo, Hi) of engine keys.
type Span struct{ Lo, Hi []byte }

// Has reports whether a key is in the span.
func (s Span) Has(key []byte) bool {
	return bytes.Compare(s.Lo, key) <= 0 && bytes.Compare(key, s.Hi) < 0
}

// Clip returns what two spans have in common; false for nothing.
func (s Span) Clip(to Span) (Span, bool) {
	s = Span{MaxKey(s.Lo, to.Lo), MinKey(s.Hi, to.Hi)}
	return s, bytes.Compare(s.Lo, s.Hi) < 0
}

// Without returns what is left of a span when another is taken out of it.
func (s Span) Without(out Span) (left []Span) {
	out, ok := s.Clip(out)
	if !ok {
		return []Span{s}
	}
	for _, part := range [2]Span{{s.Lo, out.Lo}, {out.Hi, s.Hi}} {
		if bytes.Compare(part.Lo, part.Hi) < 0 {
			left = append(left, part)
		}
	}
	return left
}

// JoinSpans returns the spans in ascending order, those that overlap or touch as one.
func JoinSpans(spans []Span) []Span {
	spans = slices.Clone(spans)
	slices.SortFunc(spans, func(a, b Span) int { return bytes.Compare(a.Lo, b.Lo) })
	joined := spans[:0]
	for _, s := range spans {
		last := len(joined) - 1
		switch {
		case last < 0 || bytes.Compare(joined[last].Hi, s.Lo) < 0:
			joined = append(joined, s)
		case bytes.Compare(joined[last].Hi, s.Hi) < 0:
			joined[last].Hi = s.Hi
		}
	}
	return joined
}

// KeyStart returns the engine key at which the rows of the key begin that a row belongs to.
func KeyStart(key []byte) []byte {
	if n := KeyRowLen(key); n > 0 {
		return bytes.Clone(key[:n])
	}
	return bytes.Clone(key)
}

// KeyEnd returns the least engine key behind all rows of the key that a row belongs to.
func KeyEnd(key []byte) []byte {
	if k, err := ParseRowKey(key); err == nil && !k.Database {
		_, hi := ElementRange(KeyStart(key))
		return hi
	}
	return append(bytes.Clone(key), 0)
}

// MinKey returns the key that sorts first.
func MinKey(a, b []byte) []byte {
	if bytes.Compare(a, b) < 0 {
		return a
	}
	return b
}

// MaxKey returns the key that sorts last.
func MaxKey(a, b []byte) []byte {
	if bytes.Compare(a, b) < 0 {
		return b
	}
	return a
}
