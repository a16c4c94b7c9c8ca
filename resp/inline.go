package resp

import "bytes"

// This file reads inline commands: a line of words instead of an array, as people type it in telnet.

// CutInline reads the line at the front of b, which is not an array, or is an array without elements. It returns the words, nil for
// an empty line, and how many bytes the line has; 0: the line is not complete. ok is false if the quotes do not match.
func CutInline(b []byte) (words [][]byte, used int, ok bool) {
	if b[0] == '*' {
		_, w, _ := parseHeader(b)
		return nil, w, true
	}
	end := bytes.IndexByte(b, '\n')
	if end < 0 {
		return nil, 0, true
	}
	line := b[:end]
	if end > 0 && line[end-1] == '\r' {
		line = line[:end-1]
	}
	words, ok = SplitWords(line)
	return words, end + 1, ok
}
