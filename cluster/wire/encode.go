package wire

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/klauspost/compress/s2"
)

// An Encoder makes frames with bodies compressed where that pays. The zero Encoder is ready. It holds only a buffer: what
// it makes does not depend on what it made before. One goroutine at a time may use it.
type Encoder struct {
	packed []byte
}

// AppendFrame appends m's frame to dst. The error is ErrTooLarge; dst is returned as it was then.
func (e *Encoder) AppendFrame(dst []byte, m Message) ([]byte, error) {
	size, err := Size(m)
	if err != nil {
		return dst, err
	}
	start := len(dst)
	dst = appendPlain(slices.Grow(dst, size), m)
	flags := byte(0)
	if packed, ok := e.pack(dst[start+headLen:]); ok {
		dst = append(dst[:start+headLen], packed...)
		flags = flagPacked
	}
	return seal(dst, start, flags), nil
}

// AppendFrame appends m's frame to dst, never compressed. REQUIRES: Size(m) gives no error; else dst is returned as it was.
func AppendFrame(dst []byte, m Message) []byte {
	size, err := Size(m)
	if err != nil {
		return dst
	}
	start := len(dst)
	return seal(appendPlain(slices.Grow(dst, size), m), start, 0)
}

// appendPlain appends head and body; dst has room for the whole frame.
func appendPlain(dst []byte, m Message) []byte {
	start := len(dst)
	dst = dst[:start+headLen]
	putHead(dst[start:], m.Kind(), m.Head())
	return m.appendBody(dst)
}

// reserved is the first byte of bodies that are another package's: no frame is without a body.
const reserved = 0

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func bit(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

// When a body is compressed, and what a compressed one may hold.
const (
	// packAbove is how long a body must be for compression to be tried, in bytes.
	packAbove = 4 << 10
	// packSave is the share of the body, one in so many, that compression must save for the packed form to be sent.
	packSave = 8
	// A packed body of n bytes holds at most packSlack + packRatio*n: a short frame cannot make its receiver allocate
	// without end. A body that compresses even better travels as it is.
	packSlack = 256 << 10
	packRatio = 256
	// packKeep is the longest buffer that an Encoder keeps, in bytes.
	packKeep = 1 << 20
)

// mayHold reports whether a packed body of packed bytes may hold raw bytes.
func mayHold(packed, raw int) bool {
	return raw <= MaxFrame-headLen-crcLen && int64(raw) <= packSlack+packRatio*int64(packed)
}

// pack returns the compressed body, false when it does not pay. The result is good until the next call.
func (e *Encoder) pack(body []byte) ([]byte, bool) {
	if len(body) <= packAbove {
		return nil, false
	}
	buf := e.packed
	if need := s2.MaxEncodedLen(len(body)); cap(buf) < need {
		buf = make([]byte, need)
	}
	packed := s2.Encode(buf[:cap(buf)], body)
	if cap(buf) <= packKeep {
		e.packed = buf
	}
	if len(packed) > len(body)-len(body)/packSave || !mayHold(len(packed), len(body)) {
		return nil, false
	}
	return packed, true
}

// unpack returns what a packed body holds, in memory of its own.
func unpack(packed []byte) ([]byte, error) {
	n, err := s2.DecodedLen(packed)
	if err != nil {
		return nil, fmt.Errorf("%w: packed body: %w", ErrMalformed, err)
	}
	if !mayHold(len(packed), n) {
		return nil, fmt.Errorf("%w: %d packed bytes announce %d", ErrMalformed, len(packed), n)
	}
	body, err := s2.Decode(nil, packed)
	if err != nil {
		return nil, fmt.Errorf("%w: packed body: %w", ErrMalformed, err)
	}
	return body, nil
}
