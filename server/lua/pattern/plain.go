package pattern

import "strings"

// vectorWidth is the number of bytes that count as one unit of work when they
// are compared by vector instructions.
const vectorWidth = 16

var endsPlain = setOfBytes("\x00$%(*+-.?[^")

// IsPlain reports whether string.find searches for text byte by byte even
// without its plain argument. That is so when no special character comes before
// the first zero byte. A ")" does not count as special.
func IsPlain(text string, meter Meter) bool {
	work := tally{meter: meter}
	end := span(text, 0, endsPlain, false, &work)
	work.flush()
	return end == len(text) || text[end] == 0
}

// Index is strings.Index with its work reported to a meter.
func Index(s, needle string, meter Meter) int {
	work := tally{meter: meter}
	i := index(s, needle, &work)
	work.flush()
	return i
}

func index(s, needle string, work *tally) int {
	// strings.Index cannot be interrupted, and can be quadratic for a long
	// needle. So it gets a window of s and the head of the needle.
	const headSize = 32
	head := needle[:min(len(needle), headSize)]
	for pos, last := 0, len(s)-len(needle); pos <= last; {
		starts := min(batch, last-pos+1)
		i := strings.Index(s[pos:pos+starts-1+len(head)], head)
		if i < 0 {
			work.add(starts)
			pos += starts
			continue
		}
		work.add(i + 1)
		if hasPrefix(s[pos+i:], needle, work) {
			return pos + i
		}
		pos += i + 1
	}
	return -1
}

// hasPrefix compares in blocks, so that an early difference costs little.
func hasPrefix(s, prefix string, work *tally) bool {
	const blockSize = 256
	if len(s) < len(prefix) {
		return false
	}
	for prefix != "" {
		n := min(len(prefix), blockSize)
		work.add(1 + n/vectorWidth)
		if s[:n] != prefix[:n] {
			return false
		}
		s, prefix = s[n:], prefix[n:]
	}
	return true
}
