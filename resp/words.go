package resp

import (
	"bytes"
	"strconv"
	"strings"
)

// whiteSpace has the bytes that C's isspace accepts.
const whiteSpace = " \t\n\v\f\r"

// SplitWords splits an inline command or a shebang line. White space separates words. Double quotes allow the escapes \n \r \t \b
// \a \xhh, and a backslash before any other character; single quotes allow only \'. After a closing quote must come white space
// or the end. A NUL ends the line.
func SplitWords(line []byte) (words [][]byte, ok bool) {
	line = untilNUL(line)
	for {
		if line = bytes.TrimLeft(line, whiteSpace); len(line) == 0 {
			return words, true
		}
		var word []byte
		if word, line, ok = cutWord(line); !ok {
			return nil, false
		}
		words = append(words, word)
	}
}

// cutWord returns a copy of the first word of line. A quote may open in the middle of the word.
func cutWord(line []byte) (word, rest []byte, ok bool) {
	end := bytes.IndexAny(line, " \n\r\t\"'")
	if end < 0 {
		return bytes.Clone(line), nil, true
	}
	word, quote := bytes.Clone(line[:end]), line[end]
	if quote != '"' && quote != '\'' {
		return word, line[end:], true
	}
	for rest = line[end+1:]; len(rest) > 0; {
		c, size := rest[0], 1
		switch {
		case c == quote:
			return word, rest[1:], len(rest) == 1 || strings.IndexByte(whiteSpace, rest[1]) >= 0
		case c == '\\' && len(rest) > 1 && (quote == '"' || rest[1] == '\''):
			c, size = unescape(rest)
		}
		word, rest = append(word, c), rest[size:]
	}
	return nil, nil, false
}

// unescape returns the byte that the escape at the front of b stands for, and the length of the escape with its backslash.
func unescape(b []byte) (c byte, size int) {
	if b[1] == 'x' && len(b) >= 4 {
		if n, err := strconv.ParseUint(string(b[2:4]), 16, 8); err == nil {
			return byte(n), 4
		}
	}
	if i := strings.IndexByte("nrtba", b[1]); i >= 0 {
		return "\n\r\t\b\a"[i], 2
	}
	return b[1], 2
}
