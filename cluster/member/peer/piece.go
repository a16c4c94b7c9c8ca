package peer

import (
	"encoding/binary"
	"fmt"

	"github.com/klauspost/compress/s2"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// longAbove is the length in bytes from which a frame travels in pieces. A shorter frame delays others by no more than a few
	// pieces do.
	longAbove = wire.LongAbove
	// pieceData is how many bytes of a frame one piece holds. So a piece fits into the read buffer of a busy connection.
	pieceData = 60 << 10
	// pieceHead is the length of the head of a piece: how many bytes of the frame follow in later pieces, and flags.
	pieceHead = 4 + 1
	// dullPieces is how many pieces are sent unpacked after one that packing did not make shorter.
	dullPieces = 16
)

// piecePacked says that a piece's data are an S2 block.
const piecePacked = 1

// cutter cuts the frame of a long message into pieces.
type cutter struct {
	rest []byte // of the frame, not cut yet
	dull int    // pieces still to be sent unpacked
	body []byte // scratch room for a piece
}

// append appends the next piece's frame to dst. REQUIRES: rest is not empty.
func (c *cutter) append(dst []byte) []byte {
	data := c.rest[:min(len(c.rest), pieceData)]
	if c.rest = c.rest[len(data):]; len(c.rest) == 0 {
		c.rest = nil // releases the frame
	}
	if c.body == nil {
		c.body = make([]byte, pieceHead+s2.MaxEncodedLen(pieceData))
	}
	body := c.body
	binary.BigEndian.PutUint32(body, uint32(len(c.rest)))
	if c.dull == 0 {
		packed := s2.Encode(body[pieceHead:], data)
		if len(packed) < len(data)-len(data)/8 {
			body[4] = piecePacked
			return wire.AppendControl(dst, kindPiece, body[:pieceHead+len(packed)])
		}
		c.dull = dullPieces
	}
	c.dull--
	body[4] = 0
	n := copy(body[pieceHead:], data)
	return wire.AppendControl(dst, kindPiece, body[:pieceHead+n])
}

// joiner reassembles frames from pieces. A connection has one such frame under way at a time.
type joiner struct {
	buf  []byte // what has arrived
	left int    // bytes still to come; 0: no frame is under way
	skip bool   // there was no room for it: count its bytes, but do not keep them
}

// begins returns the length of the frame that a piece begins; 0 if the piece continues one.
func (j *joiner) begins(body []byte) (size int, err error) {
	if j.left > 0 {
		return 0, nil
	}
	n, err := pieceLen(body)
	if err != nil {
		return 0, err
	}
	if size = n + int(binary.BigEndian.Uint32(body)); size > wire.MaxFrame {
		return 0, fmt.Errorf("%w: %d bytes in pieces", wire.ErrTooLarge, size)
	}
	return size, nil
}

// add takes a piece, and returns the frame once it is complete. Memory grows as bytes arrive, to at most four times what has
// arrived.
func (j *joiner) add(body []byte) (frame []byte, err error) {
	n, err := pieceLen(body)
	if err != nil {
		return nil, err
	}
	left := int(binary.BigEndian.Uint32(body))
	if j.left > 0 && j.left != n+left {
		return nil, fmt.Errorf("%w: a piece of %d bytes with %d behind it, where %d were to come", wire.ErrMalformed, n, left, j.left)
	}
	j.left = left
	if !j.skip {
		if err := j.keep(body, n); err != nil {
			return nil, err
		}
	}
	if left > 0 {
		return nil, nil
	}
	frame = j.buf
	*j = joiner{}
	return frame, nil
}

// keep appends the n bytes of a piece.
func (j *joiner) keep(body []byte, n int) error {
	have := len(j.buf)
	if cap(j.buf)-have < n {
		j.buf = append(object.Room(min(have+n+j.left, 4*(have+n))), j.buf...)
	}
	j.buf = j.buf[:have+n]
	if body[4] != piecePacked {
		copy(j.buf[have:], body[pieceHead:])
		return nil
	}
	if _, err := s2.Decode(j.buf[have:], body[pieceHead:]); err != nil {
		return fmt.Errorf("%w: packed piece: %w", wire.ErrMalformed, err)
	}
	return nil
}

// pieceLen returns how many bytes of a frame a piece holds.
func pieceLen(body []byte) (int, error) {
	n := len(body) - pieceHead
	if n <= 0 || body[4]&^piecePacked != 0 {
		return 0, fmt.Errorf("%w: a piece of %d bytes", wire.ErrMalformed, len(body))
	}
	if body[4] == piecePacked {
		var err error
		if n, err = s2.DecodedLen(body[pieceHead:]); err != nil {
			return 0, fmt.Errorf("%w: packed piece: %w", wire.ErrMalformed, err)
		}
	}
	if n == 0 || n > pieceData {
		return 0, fmt.Errorf("%w: a piece holds %d bytes", wire.ErrMalformed, n)
	}
	return n, nil
}
