package wire

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// KindBatch is the kind of a frame with several short messages. A Decoder reads such a frame, and Decode refuses it.
const KindBatch Kind = KindTransport - 1

const (
	// maxBatch limits the bytes of a batch, and so the memory that one of its decoded messages keeps alive.
	maxBatch = 8 << 10
	// maxShort limits the Size of a message that shares a frame, and the length of a body that shares memory.
	maxShort = 1 << 10

	// Places in an item, which is one message of a batch. Its kind comes first.
	itemLength = 1
	itemHeader = 3
	itemBody   = itemHeader + headerLen
)

func (k Kind) batchable() bool { return KindRead <= k && k <= KindForwardReply }

// A Batcher appends messages to a buffer of frames. Consecutive short reads, writes, forwards and their replies share a frame.
// The zero Batcher is ready.
type Batcher struct {
	last int // the length of the buffer's last frame; 0: no message may join that frame
}

// Append appends m to frames, and leaves the checksum to Seal.
// REQUIRES: size is Size(m). frames is the result of the previous Append, unless End was called since.
func (b *Batcher) Append(frames []byte, m Message, size int) []byte {
	kind, start := m.Kind(), len(frames)
	short := kind.batchable() && size <= maxShort
	frames = slices.Grow(frames, size)
	if short && b.last > 0 && b.last+size <= maxBatch {
		start -= b.last
		frames = appendItem(reopen(frames, start), kind, m)
	} else {
		frames = appendPlain(frames, m)
		frames[start+atFlags] = 0
	}
	frames = frames[:len(frames)+crcLen]
	b.last = len(frames) - start
	binary.BigEndian.PutUint32(frames[start:], uint32(b.last-atVersion))
	if !short {
		b.End()
	}
	return frames
}

// End makes the next message begin a new frame.
func (b *Batcher) End() { b.last = 0 }

// reopen cuts the place of the checksum off the last frame, which begins at start. It turns the frame of one message into a batch.
func reopen(frames []byte, start int) []byte {
	end := len(frames) - crcLen
	if kind := KindOf(frames[start:]); kind != KindBatch {
		end += itemHeader
		item := frames[start+atHeader : end]
		copy(item[itemHeader:], item)
		labelItem(item, kind)
		frames[start+atKind] = byte(KindBatch)
	}
	return frames[:end]
}

// appendItem appends m to a batch. REQUIRES: dst has the capacity.
func appendItem(dst []byte, kind Kind, m Message) []byte {
	start := len(dst)
	dst = dst[:start+itemBody]
	m.Head().put(dst[start+itemHeader:])
	dst = m.appendBody(dst)
	labelItem(dst[start:], kind)
	return dst
}

func labelItem(item []byte, kind Kind) {
	item[0] = byte(kind)
	binary.BigEndian.PutUint16(item[itemLength:], uint16(len(item)-itemBody))
}

// itemLen returns the declared length of the first item.
func itemLen(items []byte) int { return itemBody + int(binary.BigEndian.Uint16(items[itemLength:])) }

// Seal fills in the checksums of whole frames that this package has made.
func Seal(frames []byte) {
	for len(frames) > 0 {
		end := atVersion + int(binary.BigEndian.Uint32(frames)) - crcLen
		binary.BigEndian.PutUint32(frames[end:], crc32.Checksum(frames[:end], castagnoli))
		frames = frames[end+crcLen:]
	}
}

// SpendEach is Spend for each message of a frame, which may be a batch. It drops the messages without budget left, in place.
// It returns the remaining frame, which is empty if all messages are dropped.
func SpendEach(frame []byte, ms uint32) (left []byte, dropped int) {
	if KindOf(frame) != KindBatch {
		inTime := Spend(frame, ms)
		if inTime {
			return frame, 0
		}
		return nil, 1
	}
	left = frame[:atHeader]
	for items := frame[atHeader : len(frame)-crcLen]; len(items) > 0; {
		item := items[:itemLen(items)]
		items = items[len(item):]
		inTime := spendBudget(item[itemHeader:], ms)
		if inTime {
			left = append(left, item...)
		} else {
			dropped++
		}
	}
	if len(left) == atHeader {
		return nil, dropped
	}
	return seal(left, 0, 0), dropped
}
