package lua

import (
	"strings"
	"unsafe"
)

// NewString charges text and returns it without a copy. text must not be a small part of a larger allocation; see CopyString.
func (s *State) NewString(text string) Value {
	s.Meter.Charge(stringSize(len(text)))
	return Literal(text)
}

// CopyString returns a copy of text. Use it for a part of another string, so that the part does not keep the whole alive.
func (s *State) CopyString(text string) Value {
	s.Meter.Charge(stringSize(len(text)))
	if len(text) == 1 {
		return Literal(string([]byte{text[0]})) // Go does not allocate for this
	}
	return Literal(strings.Clone(text))
}

// StringFromBytes returns a copy of b.
func (s *State) StringFromBytes(b []byte) Value {
	s.Meter.Charge(stringSize(len(b)))
	return Literal(string(b))
}

// Buffer builds a string under the Meter. It must not outlive the GoFunc that made it.
type Buffer struct {
	meter *Meter
	spare **smallBuffer
	bytes []byte
}

// smallBuffer is where a short string is built. A State passes one from Buffer to Buffer, so that only the finished string is allocated
// and charged.
type smallBuffer [256]byte

// NewBuffer returns an empty Buffer.
func (s *State) NewBuffer() Buffer { return Buffer{meter: &s.Meter, spare: &s.spareBuffer} }

// Len returns the number of bytes written.
func (b *Buffer) Len() int { return len(b.bytes) }

// Bytes returns the bytes written. They may be changed in place, and are valid until the next write.
func (b *Buffer) Bytes() []byte { return b.bytes }

// Truncate keeps the first n bytes.
func (b *Buffer) Truncate(n int) { b.bytes = b.bytes[:n] }

// Grow makes room for n more bytes. A negative n is taken for an overflow, and stops the program.
func (b *Buffer) Grow(n int) {
	if uint(n) > uint(cap(b.bytes)-len(b.bytes)) {
		b.grow(n)
	}
}

func (b *Buffer) grow(n int) {
	if n < 0 || n > maxString-len(b.bytes) {
		b.meter.Stop(ErrMemory)
	}
	old := cap(b.bytes)
	if old == 0 && n <= len(smallBuffer{}) {
		if *b.spare == nil {
			*b.spare = new(smallBuffer)
		}
		b.bytes, *b.spare = (*b.spare)[:0], nil
		return
	}
	size, charged := 2*old, old
	if old == len(smallBuffer{}) {
		charged = 0
	}
	if old > 1<<20 {
		size = old + old/4 // spare capacity counts against the limit
	}
	size = min(max(size, len(b.bytes)+n), maxString)
	b.meter.Charge(size - charged)
	b.bytes = append(make([]byte, 0, size), b.bytes...)
}

// Add appends text.
func (b *Buffer) Add(text string) {
	b.Grow(len(text))
	b.bytes = append(b.bytes, text...)
}

// AddBytes appends p.
func (b *Buffer) AddBytes(p []byte) {
	b.Grow(len(p))
	b.bytes = append(b.bytes, p...)
}

// AddByte appends c.
func (b *Buffer) AddByte(c byte) {
	b.Grow(1)
	b.bytes = append(b.bytes, c)
}

// AddNumber appends f as Lua converts a number to a string.
func (b *Buffer) AddNumber(f float64) {
	var digits [32]byte
	b.meter.Step(10)
	b.AddBytes(AppendNumber(digits[:0], f))
}

// Extend appends n bytes with any content, and returns them for the caller to fill.
func (b *Buffer) Extend(n int) []byte {
	b.Grow(n)
	b.bytes = b.bytes[:len(b.bytes)+n]
	return b.bytes[len(b.bytes)-n:]
}

// Value returns the string, and empties the Buffer.
func (b *Buffer) Value() Value {
	built := b.bytes
	b.bytes = nil
	if cap(built) == len(smallBuffer{}) {
		*b.spare = (*smallBuffer)(built[:cap(built)])
		b.meter.Charge(stringSize(len(built)))
		return Literal(string(built))
	}
	if spare := cap(built) - len(built); spare > len(built)/8 {
		b.meter.Release(spare)
		return Literal(string(built))
	}
	return Literal(unsafe.String(unsafe.SliceData(built), len(built)))
}
