package wire

import (
	"fmt"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Decode takes a frame apart. The frame is given away: slices of the message point into it (or, when it was compressed,
// into memory of the message's own), so it must not change as long as the message is in use.
//
// What it returns is as the sender's AppendFrame was given it, and safe: counts are within the bounds, slots and databases
// exist, and every row passed its own checksum and has no local fields. There are no two frames of one message but by
// compression.
//
// With an error, the message is nil.
func Decode(frame []byte) (Message, error) {
	flags, body, err := unseal(frame)
	if err != nil {
		return nil, err
	}
	return decodeUnsealed(frame, flags, body)
}

// decodeUnsealed decodes a frame whose checksum is verified. The message points into body only.
func decodeUnsealed(frame []byte, flags byte, body []byte) (_ Message, err error) {
	kind := Kind(frame[atKind])
	if !kind.known() {
		return nil, fmt.Errorf("%w: %s", ErrUnknown, kind)
	}
	if flags&flagPacked != 0 {
		if body, err = unpack(body); err != nil {
			return nil, err
		}
	}
	var h Header
	h.read(frame[atHeader:])
	r := reader{Reader: codec.NewReader(body, ErrMalformed)}
	m, err := kinds[kind].decode(r, h)
	if err != nil {
		return nil, fmt.Errorf("%w: %s of %d bytes", err, kind, len(frame))
	}
	return m, nil
}

// reader reads the fields of a body.
type reader struct {
	codec.Reader
	elements int // of a Read so far
}

// sliceOf returns a slice for n items; nil for none.
func sliceOf[T any](n int) []T {
	if n == 0 {
		return nil
	}
	return make([]T, n)
}

func (r *reader) status() Status { return r.statusOf(r.Uint8()) }

func (r *reader) statusOf(b byte) Status {
	s := Status(b)
	if s >= statusEnd {
		r.Fail(ErrUnknown)
	}
	return s
}

func (r *reader) slot() object.Slot {
	s := object.Slot(r.Uint16())
	r.Require(s < object.SlotCount)
	return s
}

func (r *reader) database() uint8 {
	db := r.Uint8()
	r.Require(db < object.DBCount)
	return db
}

func (r *reader) flags(known byte) byte {
	f := r.Uint8()
	if f&^known != 0 {
		r.Fail(ErrUnknown)
	}
	return f
}

// foreign takes the reserved byte and all that is left.
func (r *reader) foreign() []byte {
	r.flags(reserved)
	return r.Rest()
}
