package resp

import (
	"iter"
	"strconv"
	"strings"
	"unsafe"
)

// Bulks makes an array of strings that is encoded as it grows. For short strings that takes a fraction of the memory and the time of a
// Value for each.
type Bulks struct {
	encoded []byte
	n       int64
}

// bulkOverhead is what a string of less than a thousand bytes takes beside these.
const bulkOverhead = len("$999\r\n\r\n")

// NewBulks returns an empty array with room for n strings that have size bytes together.
func NewBulks(n, size int) Bulks { return Bulks{encoded: make([]byte, 0, n*bulkOverhead+size)} }

// Add appends a copy of s.
func (b *Bulks) Add(s []byte) {
	b.encoded = appendBulk(b.encoded, s)
	b.n++
}

// Value returns the reply, which is of KindBulks.
func (b *Bulks) Value() Value {
	return Value{Kind: KindBulks, Int: b.n, Str: unsafe.String(unsafe.SliceData(b.encoded), len(b.encoded))}
}

// Strings yields the strings of a KindBulks, each with its index.
func (v Value) Strings() iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, rest := 0, v.Str; rest != ""; i++ {
			header, body, _ := strings.Cut(rest, "\r\n")
			n, _ := strconv.Atoi(header[1:]) // Add wrote it
			if !yield(i, body[:n]) {
				return
			}
			rest = body[n+2:]
		}
	}
}
