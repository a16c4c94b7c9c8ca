package syntax

import (
	"fmt"
	"strings"
)

// Error is a mistake in the source.
type Error struct {
	Line    int
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("%d: %s", e.Line, e.Message) }

// lexeme is one word or symbol.
type lexeme struct {
	token  Token
	line   Position // on which it ends
	text   string   // as it is written; of a string, its value
	quote  string   // what opens a string
	number float64
}

// String returns the lexeme as an error message shows it.
func (l lexeme) String() string {
	switch {
	case l.token == tokString:
		return l.quote + l.text + strings.ReplaceAll(l.quote, "[", "]")
	case l.token == tokOther && (l.text[0] < ' ' || l.text[0] == 0x7f):
		return fmt.Sprintf("char(%d)", l.text[0])
	}
	return l.text
}

// scanner splits the source into lexemes. A copy of it reads on independently.
type scanner struct {
	rest   string
	line   Position
	charge func(bytes int)
}

func isDigit(c byte) bool     { return '0' <= c && c <= '9' }
func isWordByte(c byte) bool  { return isDigit(c) || c == '_' || 'a' <= c|0x20 && c|0x20 <= 'z' }
func isLineBreak(c byte) bool { return c == '\n' || c == '\r' }

func (s *scanner) fail(message, near string) {
	near, _, _ = strings.Cut(near, "\x00")
	panic(&Error{int(s.line), message + " near '" + near + "'"})
}

// at returns the byte at offset i of the rest, or 0 behind its end.
func (s *scanner) at(i int) byte {
	if i < len(s.rest) {
		return s.rest[i]
	}
	return 0
}

func (s *scanner) take(n int) string {
	text := s.rest[:n]
	s.rest = s.rest[n:]
	return text
}

// span returns the offset of the first byte from i on that is not in a class.
func (s *scanner) span(i int, in func(byte) bool) int {
	for i < len(s.rest) && in(s.rest[i]) {
		i++
	}
	return i
}

// lineBreak takes LF, CR, CR LF or LF CR.
func (s *scanner) lineBreak() {
	if first := s.take(1)[0]; isLineBreak(s.at(0)) && s.at(0) != first {
		s.take(1)
	}
	s.line++
}

func (s *scanner) skipSpace() {
	for s.rest != "" {
		switch c := s.rest[0]; {
		case isLineBreak(c):
			s.lineBreak()
		case c == ' ', c == '\t', c == '\v', c == '\f':
			s.take(1)
		case c == '-' && s.at(1) == '-':
			s.take(2)
			if n, ok := s.longBracket(); ok {
				s.longText(s.take(n), "comment")
			} else {
				s.take(s.span(0, func(c byte) bool { return !isLineBreak(c) }))
			}
		default:
			return
		}
	}
}

func (s *scanner) scan() lexeme {
	s.skipSpace()
	l := s.lexeme()
	l.line = s.line
	return l
}

func (s *scanner) lexeme() lexeme {
	switch c := s.at(0); {
	case s.rest == "":
		return lexeme{token: tokEOF, text: spellings[tokEOF]}
	case isDigit(c), c == '.' && isDigit(s.at(1)):
		return s.numeral()
	case isWordByte(c):
		return s.word()
	case c == '"', c == '\'':
		quote := s.take(1)
		return lexeme{token: tokString, quote: quote, text: s.quoted(quote)}
	case c == '[' && (s.at(1) == '[' || s.at(1) == '='):
		n, ok := s.longBracket()
		quote := s.take(n)
		if !ok {
			s.fail("invalid long string delimiter", quote)
		}
		return lexeme{token: tokString, quote: quote, text: s.longText(quote, "string")}
	}
	for t := firstSymbol; t < tokenCount; t++ {
		if spelling := spellings[t]; spelling[0] == s.rest[0] && strings.HasPrefix(s.rest, spelling) {
			return lexeme{token: t, text: s.take(len(spelling))}
		}
	}
	return lexeme{token: tokOther, text: s.take(1)}
}

func (s *scanner) word() lexeme {
	text := s.take(s.span(0, isWordByte))
	for t := firstKeyword; t < firstSymbol; t++ {
		if spellings[t] == text {
			return lexeme{token: t, text: text}
		}
	}
	return lexeme{token: tokName, text: text}
}

// numeral takes everything that looks like a part of a number, so that 3x and 1..2 are errors.
func (s *scanner) numeral() lexeme {
	n := s.span(0, func(c byte) bool { return isDigit(c) || c == '.' })
	if s.at(n)|0x20 == 'e' && (s.at(n+1) == '+' || s.at(n+1) == '-') {
		n += 2
	}
	text := s.take(s.span(n, isWordByte))
	f, ok := ParseNumber(text)
	if !ok {
		s.fail("malformed number", text)
	}
	return lexeme{token: tokNumber, text: text, number: f}
}

// longBracket returns the length of the opening long bracket that comes next. If there is none, it returns how much of one there is.
func (s *scanner) longBracket() (int, bool) {
	if s.at(0) != '[' {
		return 0, false
	}
	n := s.span(1, func(c byte) bool { return c == '=' })
	if s.at(n) != '[' {
		return n, false
	}
	return n + 1, true
}

// longText takes the rest of a long string or comment. Every line break in it becomes LF, and one at its start is dropped.
func (s *scanner) longText(opening, what string) string {
	if isLineBreak(s.at(0)) {
		s.lineBreak()
	}
	body, rest, closed := strings.Cut(s.rest, strings.ReplaceAll(opening, "[", "]"))
	s.charge(len(body))
	text := make([]byte, 0, len(body))
	for s.rest = body; s.rest != ""; {
		text = append(text, s.take(s.span(0, func(c byte) bool { return !isLineBreak(c) }))...)
		if s.rest != "" {
			s.lineBreak()
			text = append(text, '\n')
		}
	}
	if !closed {
		s.fail("unfinished long "+what, spellings[tokEOF])
	}
	s.rest = rest
	return string(text)
}

// quoted takes the rest of a string in quotes, and returns its value.
func (s *scanner) quoted(quote string) string {
	plain := func(c byte) bool { return c != quote[0] && c != '\\' && !isLineBreak(c) }
	var text []byte
	for {
		part := s.take(s.span(0, plain))
		s.charge(1 + len(part))
		if text == nil && s.at(0) == quote[0] {
			s.take(1)
			return part
		}
		text = append(text, part...)
		switch {
		case s.rest == "", s.rest == `\`:
			s.fail("unfinished string", spellings[tokEOF])
		case isLineBreak(s.rest[0]):
			s.fail("unfinished string", quote+string(text))
		case s.take(1) == quote:
			return string(text)
		}
		c := s.escape()
		if c > 0xff {
			s.fail("escape sequence too large", quote+string(text))
		}
		text = append(text, byte(c))
	}
}

// escape takes what follows a backslash, and returns the byte that it stands for.
func (s *scanner) escape() int {
	c := s.rest[0]
	if isLineBreak(c) {
		s.lineBreak()
		return '\n'
	}
	if !isDigit(c) {
		s.take(1)
		if i := strings.IndexByte("abfnrtv", c); i >= 0 {
			c = "\a\b\f\n\r\t\v"[i]
		}
		return int(c)
	}
	n := 0
	for digits := 0; digits < 3 && isDigit(s.at(0)); digits++ {
		n = n*10 + int(s.take(1)[0]-'0')
	}
	return n
}
