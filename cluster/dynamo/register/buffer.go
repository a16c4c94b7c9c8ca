package register

import "github.com/rondokv/rondo/datatype/object"

// Buffer is memory for the changes of any number of acceptors. The zero value is ready.
type Buffer struct {
	bytes []byte
	head  [1]object.Write
}

// Reset lets later changes overwrite the keys and rows of earlier changes. The buffer keeps at most limit bytes.
func (b *Buffer) Reset(limit int) {
	if b.bytes = b.bytes[:0]; cap(b.bytes) > limit {
		*b = Buffer{}
	}
}

// take returns an empty slice with room for n bytes.
func (b *Buffer) take(n int) []byte {
	if cap(b.bytes)-len(b.bytes) < n {
		b.bytes = make([]byte, 0, n)
	}
	start := len(b.bytes)
	b.bytes = b.bytes[:start+n]
	return b.bytes[start : start : start+n]
}
