package wire

import (
	"encoding/binary"
	"slices"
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
	if m.Kind() == KindEnvelope { // its parts are short, and would not be compressed alone
		return seal(dst, start, 0), nil
	}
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
