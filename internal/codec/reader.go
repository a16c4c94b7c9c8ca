package codec

import "encoding/binary"

// Reader takes fields off the front of its input.
type Reader struct {
	rest      []byte
	err       error
	malformed error
}

// NewReader returns a Reader of b. malformed is its error for input that ends early or that no encoder writes.
func NewReader(b []byte, malformed error) Reader { return Reader{rest: b, malformed: malformed} }

// Len returns the number of unread bytes, which is 0 after an error.
func (r *Reader) Len() int { return len(r.rest) }

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

// End returns the first error. Unread bytes count as malformed input.
func (r *Reader) End() error {
	r.Require(len(r.rest) == 0)
	return r.err
}

// Fail ends the reading with err, unless there was an earlier error.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.rest = nil
}

// Require marks the input as malformed unless ok.
func (r *Reader) Require(ok bool) {
	if !ok {
		r.Fail(r.malformed)
	}
}

// Uint8 reads one byte.
func (r *Reader) Uint8() uint8 {
	if len(r.rest) < 1 {
		r.Fail(r.malformed)
		return 0
	}
	v := r.rest[0]
	r.rest = r.rest[1:]
	return v
}

// Uint16 reads two bytes.
func (r *Reader) Uint16() uint16 {
	if len(r.rest) < 2 {
		r.Fail(r.malformed)
		return 0
	}
	v := binary.BigEndian.Uint16(r.rest)
	r.rest = r.rest[2:]
	return v
}

// Uint32 reads four bytes.
func (r *Reader) Uint32() uint32 {
	if len(r.rest) < 4 {
		r.Fail(r.malformed)
		return 0
	}
	v := binary.BigEndian.Uint32(r.rest)
	r.rest = r.rest[4:]
	return v
}

// Uint64 reads eight bytes.
func (r *Reader) Uint64() uint64 {
	if len(r.rest) < 8 {
		r.Fail(r.malformed)
		return 0
	}
	v := binary.BigEndian.Uint64(r.rest)
	r.rest = r.rest[8:]
	return v
}

// Uvarint reads a number of at most limit, which must be in its shortest form.
func (r *Reader) Uvarint(limit uint64) uint64 {
	if len(r.rest) > 0 && r.rest[0] < 0x80 && uint64(r.rest[0]) <= limit {
		v := r.rest[0]
		r.rest = r.rest[1:]
		return uint64(v)
	}
	v, width := binary.Uvarint(r.rest)
	if width <= 0 || v > limit || width > 1 && r.rest[width-1] == 0 {
		r.Fail(r.malformed)
		return 0
	}
	r.rest = r.rest[width:]
	return v
}

// Count reads, as a uvarint, how many entries of at least size bytes follow. It is at most limit, and at most what the input has bytes for,
// so the caller may allocate that many entries.
func (r *Reader) Count(size, limit int) int {
	return int(r.Uvarint(uint64(min(limit, len(r.rest)/size))))
}

// Take reads n bytes. It returns nil for n = 0.
func (r *Reader) Take(n int) []byte {
	if n == 0 {
		return nil
	}
	if n > len(r.rest) {
		r.Fail(r.malformed)
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

// Bytes reads a uvarint and as many bytes.
func (r *Reader) Bytes() []byte { return r.Take(int(r.Uvarint(uint64(len(r.rest))))) }

// Rest reads all unread bytes.
func (r *Reader) Rest() []byte { return r.Take(len(r.rest)) }
