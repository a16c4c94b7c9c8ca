package raw

import (
	"bytes"

	"github.com/rondokv/rondo/bench/load"
)

// replyKind is what a scanned reply was.
type replyKind int

const (
	replyPartial replyKind = iota // more bytes are needed
	replyValue
	replyNil
	replyError
	replyBroken // not the protocol, or a kind that no command here gets
)

// IsNil reports whether a whole reply is nil or an empty array.
func IsNil(reply []byte) bool {
	return reply[0] == '_' || bytes.HasPrefix(reply, []byte("$-")) || bytes.HasPrefix(reply, []byte("*0\r"))
}

// scanReply finds the first reply in b and its length in bytes.
func scanReply(b []byte) (n int, kind replyKind) {
	if len(b) == 0 {
		return 0, replyPartial
	}
	end := bytes.IndexByte(b, '\n')
	switch b[0] {
	case '+', ':', '-', '_', '$', '*':
	default:
		return 0, replyBroken
	}
	if end < 0 {
		return 0, replyPartial
	}
	if end < 2 || b[end-1] != '\r' {
		return 0, replyBroken
	}
	switch b[0] {
	case '-':
		return end + 1, replyError
	case '_':
		return end + 1, replyNil
	case '$':
		return scanBulk(b, end)
	case '*':
		return scanArray(b, end)
	}
	return end + 1, replyValue
}

// scanBulk ends the scan of a bulk string whose first line ends at end.
func scanBulk(b []byte, end int) (int, replyKind) {
	if b[1] == '-' {
		return end + 1, replyNil
	}
	size, ok := scanSize(b[1 : end-1])
	if !ok {
		return 0, replyBroken
	}
	n := end + 1 + size + 2
	if len(b) < n {
		return 0, replyPartial
	}
	return n, replyValue
}

// scanArray ends the scan of an array whose first line ends at end. An empty one is what a missing hash has, so it is nil.
func scanArray(b []byte, end int) (int, replyKind) {
	count, ok := scanSize(b[1 : end-1])
	if !ok {
		return 0, replyBroken
	}
	at := end + 1
	for range count {
		if at < len(b) && b[at] == '*' { // no command here gets one within another
			return 0, replyBroken
		}
		n, kind := scanReply(b[at:])
		if kind == replyPartial || kind == replyBroken {
			return 0, kind
		}
		at += n
	}
	if count == 0 {
		return at, replyNil
	}
	return at, replyValue
}

func scanSize(digits []byte) (size int, ok bool) {
	for _, c := range digits {
		if c < '0' || c > '9' || size > load.MaxValueSize {
			return 0, false
		}
		size = size*10 + int(c-'0')
	}
	return size, true
}
