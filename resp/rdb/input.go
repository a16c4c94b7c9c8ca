package rdb

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"

	"github.com/rondokv/rondo/internal/codec"
)

// input is the bytes of a payload, or a window that moves over a file.
type input struct {
	codec.Reader
	file *window // nil for a payload
}

// window is the bytes in the buffer of a file's reader. They stay there until they were read, so no byte after the file's end is consumed.
type window struct {
	r      *bufio.Reader
	bytes  []byte
	offset int64  // of bytes[0] in the file
	crc    uint64 // of the file up to bytes[0]
}

// offset returns how many bytes of the file were read.
func (in *input) offset() int64 { return in.file.offset + int64(len(in.file.bytes)-in.Len()) }

// Fail ends the reading. The offset stays at the place of the first error.
func (in *input) Fail(err error) {
	if in.file != nil && in.Err() == nil {
		in.consume()
	}
	in.Reader.Fail(err)
}

// Require fails with ErrMalformed unless ok.
func (in *input) Require(ok bool) {
	if !ok {
		in.Fail(ErrMalformed)
	}
}

// consume removes the bytes that were read from the file's buffer, and empties the window. REQUIRES: no error.
func (in *input) consume() {
	w := in.file
	read := w.bytes[:len(w.bytes)-in.Len()]
	w.crc, w.offset, w.bytes = ^crc64.Update(^w.crc, jones, read), w.offset+int64(len(read)), nil
	_, _ = w.r.Discard(len(read)) // they are in the buffer
	in.Reader = codec.NewReader(nil, ErrMalformed)
}

// ready reports whether a byte can be read. If none can, the reading has failed.
func (in *input) ready() bool { return in.Len() > 0 || in.refill() }

func (in *input) refill() bool {
	if in.Require(in.file != nil); in.Err() != nil {
		return false
	}
	in.consume()
	w := in.file
	if _, err := w.r.Peek(1); err != nil {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = ErrTruncated
		}
		in.Fail(err)
		return false
	}
	w.bytes, _ = w.r.Peek(w.r.Buffered())
	in.Reader = codec.NewReader(w.bytes, ErrMalformed)
	return true
}

func (in *input) byte() byte {
	if in.Len() == 0 {
		in.refill()
	}
	return in.Uint8()
}

// borrow reads n bytes. Those of a file are valid until the next read. It returns nil after an error.
func (in *input) borrow(n uint64) []byte {
	if n <= uint64(in.Len()) {
		return in.Take(int(n))
	}
	return in.copy(n)
}

// copy reads n bytes into new memory, which grows only as the bytes arrive. It returns nil after an error.
func (in *input) copy(n uint64) (b []byte) {
	in.Require(in.file != nil || n <= uint64(in.Len()))
	for uint64(len(b)) < n {
		if !in.ready() {
			return nil
		}
		more := in.Take(int(min(n-uint64(len(b)), uint64(in.Len()))))
		b = append(grown(b, len(more), n), more...)
	}
	return b
}

// grown returns b with space for more bytes. It doubles the capacity, but not beyond the final length.
func grown(b []byte, more int, final uint64) []byte {
	need := len(b) + more
	if need <= cap(b) {
		return b
	}
	return append(make([]byte, 0, max(uint64(need), min(2*uint64(len(b)), final))), b...)
}

// bigEndian reads an unsigned integer of 1 to 8 bytes.
func (in *input) bigEndian(size int) uint64 {
	var b [8]byte
	copy(b[8-size:], in.borrow(uint64(size)))
	return binary.BigEndian.Uint64(b[:])
}

// signed reads a little-endian integer of 1 to 8 bytes.
func (in *input) signed(size int) int64 { return littleEndian(in.borrow(uint64(size)), size) }

// littleEndian returns the signed integer in size bytes, or 0 if they are missing.
func littleEndian(from []byte, size int) int64 {
	var b [8]byte
	copy(b[8-size:], from)
	return int64(binary.LittleEndian.Uint64(b[:])) >> (64 - 8*size)
}
