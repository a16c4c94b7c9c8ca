package wire

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/internal/codec"
)

// chunkBytes is the size of the memory that short bodies share. It is small, so that a key or row that is kept for long keeps little else.
const chunkBytes = 8 << 10

// A Decoder reads frames, including batches, from a buffer that its caller reuses. The zero Decoder is ready. One goroutine at a time may use it.
type Decoder struct {
	chunk []byte // its unused part
}

// Append appends the messages of a frame to ms. They are as safe as the result of Decode, and do not point into the frame.
// A message with a damaged row is left out and counted, so the error is never ErrRow. After an error, no message is appended.
func (d *Decoder) Append(ms []Message, frame []byte) (_ []Message, damaged int, err error) {
	flags, body, err := unseal(frame)
	if err != nil {
		return ms, 0, err
	}
	if KindOf(frame) == KindBatch {
		if flags != 0 || len(frame) > maxBatch {
			return ms, 0, fmt.Errorf("%w: a batch of %d bytes with flags %02x", ErrMalformed, len(frame), flags)
		}
		return d.appendBatch(ms, frame[atHeader:len(frame)-crcLen])
	}
	m, err := decodeUnsealed(frame, flags, d.own(body))
	switch {
	case err == nil:
		return append(ms, m), 0, nil
	case errors.Is(err, ErrRow):
		return ms, 1, nil
	}
	return ms, 0, err
}

// own returns a copy of a body, which its message may keep.
func (d *Decoder) own(body []byte) []byte {
	n := len(body)
	if n > maxShort {
		return bytes.Clone(body)
	}
	if n > len(d.chunk) {
		d.chunk = make([]byte, chunkBytes)
	}
	owned := d.chunk[:n:n]
	d.chunk = d.chunk[n:]
	copy(owned, body)
	return owned
}

func (d *Decoder) appendBatch(ms []Message, items []byte) (_ []Message, damaged int, err error) {
	var memory batchMemory
	err = memory.allocate(items)
	if err != nil {
		return ms, 0, err
	}
	before := len(ms)
	for len(items) > 0 {
		item := items[:itemLen(items)]
		items = items[len(item):]
		r := reader{Reader: codec.NewReader(d.own(item[itemBody:]), ErrMalformed)}
		m := memory.decode(&r, Kind(item[0]))
		m.Head().read(item[itemHeader:])
		switch err := r.End(); {
		case err == nil:
			ms = append(ms, m)
		case errors.Is(err, ErrRow):
			damaged++
		default:
			return ms[:before], 0, fmt.Errorf("%w: %s of %d bytes in a batch", err, m.Kind(), len(item))
		}
	}
	return ms, damaged, nil
}

// batchMemory holds the messages of one batch, in one allocation for each kind.
type batchMemory struct {
	reads          []readMemory
	readReplies    []ReadReply // without memory for a row, because replicas usually agree
	writes         []writeMemory
	writeReplies   []WriteReply
	forwards       []Forward
	forwardReplies []ForwardReply

	used [KindForwardReply + 1]int // by kind
}

// allocate checks the kind and length of each item, and allocates the messages.
func (b *batchMemory) allocate(items []byte) error {
	var count [KindForwardReply + 1]int
	for ; len(items) > 0; items = items[itemLen(items):] {
		if len(items) < itemBody || len(items) < itemLen(items) {
			return fmt.Errorf("%w: a batch ends within a message", ErrMalformed)
		}
		kind := Kind(items[0])
		if !kind.batchable() {
			return fmt.Errorf("%w: %s in a batch", ErrUnknown, kind)
		}
		count[kind]++
	}
	b.reads, b.readReplies = sliceOf[readMemory](count[KindRead]), sliceOf[ReadReply](count[KindReadReply])
	b.writes, b.writeReplies = sliceOf[writeMemory](count[KindWrite]), sliceOf[WriteReply](count[KindWriteReply])
	b.forwards, b.forwardReplies = sliceOf[Forward](count[KindForward]), sliceOf[ForwardReply](count[KindForwardReply])
	return nil
}

// decode reads a body into the next message of its kind.
func (b *batchMemory) decode(r *reader, kind Kind) Message {
	i := b.used[kind]
	b.used[kind]++
	switch kind {
	case KindRead:
		return r.read(&b.reads[i])
	case KindReadReply:
		return r.readReply(&b.readReplies[i], nil)
	case KindWrite:
		return r.write(&b.writes[i])
	case KindWriteReply:
		return r.writeReply(&b.writeReplies[i])
	case KindForward:
		return r.forward(&b.forwards[i])
	default:
		return r.forwardReply(&b.forwardReplies[i])
	}
}
