package resp

import "bytes"

// SplitWords splits an inline command or a shebang line. White space separates words. Double quotes allow the escapes \n \r \t \b
// \a \xhh, and a backslash before any other character; single quotes allow only \'. After a closing quote must come white space
// or the end. A NUL ends the line.
func SplitWords(line []byte) (words [][]byte, ok bool) {
	if i := bytes.IndexByte(line, 0); i >= 0 {
		line = line[:i]
	}
	for {
		for len(line) > 0 && isSpace(line[0]) {
			line = line[1:]
		}
		if len(line) == 0 {
			return words, true
		}
		var word []byte
		if word, line, ok = cutWord(line); !ok {
			return nil, false
		}
		words = append(words, word)
	}
}

func cutWord(line []byte) (word, rest []byte, ok bool) {
	word = []byte{}
	for i := 0; i < len(line); i++ {
		switch c := line[i]; c {
		case ' ', '\n', '\r', '\t':
			return word, line[i:], true
		case '"', '\'':
			var n int
			if c == '"' {
				word, n = unquoteDouble(word, line[i+1:])
			} else {
				word, n = unquoteSingle(word, line[i+1:])
			}
			i += n + 1
			if n < 0 || i < len(line) && !isSpace(line[i]) {
				return nil, nil, false
			}
			return word, line[i:], true
		default:
			word = append(word, c)
		}
	}
	return word, nil, true
}

// unquoteDouble appends the text before the closing quote of b, and returns how many bytes it read, the quote included. The
// number is negative if there is no closing quote.
func unquoteDouble(word, b []byte) ([]byte, int) {
	for i := 0; i < len(b); i++ {
		c := b[i]
		switch {
		case c == '"':
			return word, i + 1
		case c == '\\' && i+3 < len(b) && b[i+1] == 'x' && isHex(b[i+2]) && isHex(b[i+3]):
			word = append(word, unhex(b[i+2])<<4|unhex(b[i+3]))
			i += 3
		case c == '\\' && i+1 < len(b):
			i++
			word = append(word, unescape(b[i]))
		default:
			word = append(word, c)
		}
	}
	return word, -2
}

func unquoteSingle(word, b []byte) ([]byte, int) {
	for i := 0; i < len(b); i++ {
		c := b[i]
		switch {
		case c == '\'':
			return word, i + 1
		case c == '\\' && i+1 < len(b) && b[i+1] == '\'':
			i++
			word = append(word, '\'')
		default:
			word = append(word, c)
		}
	}
	return word, -2
}

func unescape(c byte) byte {
	switch c {
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	case 't':
		return '\t'
	case 'b':
		return '\b'
	case 'a':
		return '\a'
	}
	return c
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }

func isHex(c byte) bool {
	return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'f'
}

func unhex(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c | 0x20 - 'a' + 10
}
