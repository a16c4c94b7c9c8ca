package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/internal/sys"
)

const (
	// smallBuffer is the read buffer of an idle connection, bigBuffer that of a busy one; in bytes.
	smallBuffer = 4 << 10
	bigBuffer   = 64 << 10
	// calmReads is how many short reads in a row make a busy connection idle again. The last read must have no messages, like a ping.
	calmReads = 64
	// keepMessages bounds the list of messages that a connection keeps between reads.
	keepMessages = 1024
)

// reader decodes what the connection in receives. The decoder copies the messages out of the buffer.
// A frame longer than the buffer gets a buffer of its own, which grows as bytes arrive, and keeps it.
type reader struct {
	link *link
	half *half
	buf  []byte // its first have bytes are not decoded yet
	have int
	want int // length of the frame that has buf for itself; else 0
	calm int // short reads in a row

	joiner joiner        // of the long message that is arriving
	holds  int           // bytes counted for it
	began  time.Duration // when its first piece came
	taker  *taker        // nil before the first long message

	decoder  wire.Decoder
	messages []wire.Message
	lanes    *lanes // nil: the reader calls the handler itself

	conn  io.Reader
	ended bool
	bad   error // how the peer violated the protocol
}

func newReader(k *link, h *half) *reader {
	return &reader{link: k, half: h, buf: make([]byte, smallBuffer)}
}

// run reads until the connection ends. An error means that the peer violated the protocol.
func (r *reader) run() error {
	defer r.end()
	r.conn = sys.Socket(r.half.conn)
	if count := r.link.links.lanes; count > 1 {
		r.lanes = newLanes(r.link, r, count)
		r.link.feed(r.lanes)
	} else {
		r.link.feed(r)
	}
	return r.bad
}

// next implements source: it reads once, and decodes the complete frames.
func (r *reader) next() ([]wire.Message, bool) {
	if r.ended {
		return nil, false
	}
	r.messages = emptied(r.messages)
	k := r.link
	r.half.reading.Store(true)
	n, err := r.conn.Read(r.buf[r.have:])
	r.half.reading.Store(false)
	if n > 0 {
		r.have += n
		if !k.heard.Load() {
			k.heard.Store(true)
		}
		full := r.have == len(r.buf)
		if r.bad = r.split(); r.bad == nil {
			r.bad = r.fit(n, full)
		}
	}
	r.ended = err != nil || r.bad != nil // err: closed by the peer, replaced, or broken
	return r.messages, true
}

// emptied returns a list of messages for reuse.
func emptied(ms []wire.Message) []wire.Message {
	if cap(ms) > keepMessages {
		return nil
	}
	clear(ms)
	return ms[:0]
}

// split decodes the complete frames of the buffer.
func (r *reader) split() error {
	rest := r.buf[:r.have]
	for len(rest) > 0 {
		frame, after, err := wire.Next(rest)
		if errors.Is(err, wire.ErrMore) {
			break
		}
		if err != nil {
			return err
		}
		rest = after
		switch {
		case wire.KindOf(frame) >= wire.KindTransport:
			err = r.control(frame)
		case r.want != 0:
			err = r.decodeInPlace(frame)
		default:
			err = r.decode(frame)
		}
		if err != nil {
			return err
		}
		if r.want != 0 { // the buffer was the frame's own
			r.buf, r.have, r.want = make([]byte, smallBuffer), 0, 0
			return nil
		}
	}
	if len(rest) != r.have { // else it is at the front already
		r.have = copy(r.buf, rest)
	}
	return nil
}

// decode decodes a frame that lies in the shared buffer.
func (r *reader) decode(frame []byte) (err error) {
	var damaged int
	r.messages, damaged, err = r.decoder.Append(r.messages, frame)
	if damaged > 0 {
		r.link.badRows.Add(uint64(damaged))
	}
	return err
}

// decodeInPlace decodes a frame that has a buffer of its own.
func (r *reader) decodeInPlace(frame []byte) error {
	m, err := wire.Decode(frame)
	if errors.Is(err, wire.ErrRow) {
		r.link.badRows.Add(1) // only the row is damaged: go on with the next frame
	} else if err != nil {
		return err
	}
	if m != nil {
		r.messages = append(r.messages, m)
	}
	return nil
}

// control handles the frames that only links use.
func (r *reader) control(frame []byte) error {
	kind, body, err := wire.Control(frame)
	if err != nil {
		return err
	}
	if kind == kindPiece {
		return r.piece(body)
	}
	if kind == kindStatus {
		return r.link.receiveStatus(body)
	}
	if (kind != kindPing && kind != kindPong && kind != kindGeneration && kind != kindRequired) || len(body) != 8 {
		return fmt.Errorf("%w: %s of %d bytes", wire.ErrUnknown, kind, len(body))
	}
	switch n := binary.BigEndian.Uint64(body); kind {
	case kindPing:
		r.lanes.await() // a node whose disk hangs must not answer
		r.link.pinged(r.half, n)
	case kindPong:
		r.link.ponged(r.half, n)
	case kindRequired:
		r.link.receiveRequired(r.half, n)
	default:
		r.link.receiveGeneration(r.half, n)
	}
	return nil
}

// fit adapts the size of the buffer. For a frame that does not end in it, it grows, but never beyond twice what has arrived.
// Otherwise its size follows how much one read returns. full says that the read of n bytes filled the buffer.
func (r *reader) fit(n int, full bool) error {
	size := len(r.buf)
	switch {
	case r.have == len(r.buf): // it holds the beginning of a frame
		want, err := wire.FrameLen(r.buf)
		if err != nil {
			return err
		}
		if size = min(2*size, bigBuffer); want > bigBuffer {
			r.want = want
			size = min(2*len(r.buf), want)
		}
	case r.want != 0:
	case full:
		size = min(2*size, bigBuffer)
	case n > smallBuffer/4:
		r.calm = 0
	default:
		if r.calm++; r.calm >= calmReads && r.have == 0 && len(r.messages) == 0 {
			size, r.calm, r.decoder, r.messages = smallBuffer, 0, wire.Decoder{}, nil
		}
	}
	if r.want != 0 {
		r.link.moved.Store(int64(r.link.links.now()))
	}
	if size != len(r.buf) {
		buf := make([]byte, size)
		copy(buf, r.buf[:r.have])
		r.buf = buf
	}
	return nil
}
