package peer

import (
	"time"

	"github.com/rondokv/rondo/cluster/wire"
)

const (
	// packAbove is the length in bytes from which the writer encodes and packs a frame. Shorter ones are encoded by the sender,
	// which may hold a lock.
	packAbove = 4 << 10
	// pieceBytes is the size at which a buffer of waiting frames is closed and the next begun, and about the size of one write.
	pieceBytes = 256 << 10
	// pieceAge is the longest time between the first and the last frame of a buffer.
	pieceAge = 20 * time.Millisecond
)

// CopiedBytes is the wire.Size up to which Links.Send keeps no part of a message.
const CopiedBytes = packAbove

// queue holds the messages to be written to one peer, in order. Usually it is one buffer, which the writer swaps for an empty one
// as soon as it wakes. While the writer is busy, full and old buffers are closed. So a growing queue copies nothing, and it is
// known about when each frame came.
//
// Long messages are queued apart, and all others overtake them.
//
// Invariant: a frame is in the queue or with the writer once, and is never put back.
type queue struct {
	closed []piece
	open   []byte        // the writer fills in the checksums
	opened time.Duration // when the first frame of open came; 0 if the writer was not busy then
	frames int           // messages in open
	spare  []byte        // to swap with open
	bytes  int           // of all frames, including those that the writer has taken
	count  int           // messages, including those that the writer has taken

	batcher wire.Batcher // of open

	long      []piece // one message each
	longBytes int     // of all, including the unwritten part of the one that the writer has taken
}

// piece is a buffer of frames, or one long message.
type piece struct {
	bytes  []byte
	big    wire.Message // not encoded yet
	size   int          // bytes in the buffer, or length of the frame of big
	frames int
	came   time.Duration // when the first frame came; 0: just now
}

// needsTime reports whether the arrival time of a short message matters: the message has a budget, or begins a buffer.
func (q *queue) needsTime(m wire.Message) bool { return len(q.open) == 0 || m.Head().Budget != 0 }

// add appends m, whose frame is size bytes long. now is 0 unless the writer is busy and the time matters.
func (q *queue) add(m wire.Message, size int, now time.Duration) {
	q.count++
	if size > packAbove {
		q.bytes += size
		q.close()
		q.closed = append(q.closed, piece{big: m, size: size, frames: 1, came: now})
		return
	}
	q.room(size, now)
	before := len(q.open)
	if before == 0 {
		q.batcher.End()
	}
	q.open = q.batcher.Append(q.open, m, size)
	q.bytes += len(q.open) - before
	q.frames++
}

// control appends a ping, a pong or a status. It is not counted.
func (q *queue) control(k wire.Kind, body []byte) {
	q.room(0, 0)
	q.batcher.End()
	before := len(q.open)
	q.open = wire.AppendControl(q.open, k, body)
	q.bytes += len(q.open) - before
}

// room closes the open buffer if it is full or old, and records when the next begins.
func (q *queue) room(size int, now time.Duration) {
	if len(q.open) > 0 && (len(q.open)+size > pieceBytes || (now != 0 && now-q.opened > pieceAge)) {
		q.close()
	}
	if len(q.open) == 0 {
		q.opened = now
	}
}

// addLong queues a message that travels in pieces.
func (q *queue) addLong(m wire.Message, size int, now time.Duration) {
	q.longBytes += size
	q.count++
	q.long = append(q.long, piece{big: m, size: size, frames: 1, came: now})
}

// takeLong returns the next long message; false when there is none.
func (q *queue) takeLong() (piece, bool) {
	if len(q.long) == 0 {
		return piece{}, false
	}
	next := q.long[0]
	q.long[0] = piece{}
	if q.long = q.long[1:]; len(q.long) == 0 {
		q.long = nil
	}
	return next, true
}

func (q *queue) close() {
	if len(q.open) == 0 {
		return
	}
	q.closed = append(q.closed, piece{bytes: q.open, size: len(q.open), frames: q.frames, came: q.opened})
	q.open, q.frames = nil, 0
}

func (q *queue) hasShort() bool { return len(q.open) > 0 || len(q.closed) > 0 }

func (q *queue) empty() bool { return !q.hasShort() && len(q.long) == 0 }

// take appends all waiting buffers to dst and empties the queue. bytes and count still include what was taken.
func (q *queue) take(dst []piece) []piece {
	dst = append(dst, q.closed...)
	clear(q.closed)
	q.closed = q.closed[:0]
	if cap(q.closed) > 1024 {
		q.closed = nil
	}
	if len(q.open) > 0 {
		dst = append(dst, piece{bytes: q.open, size: len(q.open), frames: q.frames, came: q.opened})
		q.open, q.spare = q.spare, nil
		q.frames = 0
	}
	return dst
}

// done subtracts what was written or lost from bytes and count, and returns a buffer for reuse.
func (q *queue) done(bytes, count int, buffer []byte) {
	q.bytes -= bytes
	q.count -= count
	if cap(buffer) > 0 && cap(buffer) <= 2*pieceBytes {
		q.spare = buffer[:0]
	}
}

// reset drops all waiting messages. It returns their number, including those that the writer had taken.
func (q *queue) reset() int {
	lost := q.count
	*q = queue{}
	return lost
}

// trim releases buffers that an idle link does not need.
func (q *queue) trim() {
	const keep = 4 << 10
	if cap(q.spare) > keep {
		q.spare = nil
	}
	if len(q.open) == 0 && cap(q.open) > keep {
		q.open = nil
	}
}

// spend takes the time that frames have waited off their budgets, and drops messages without budget left, in place. It returns the
// rest and the number of dropped messages. Frames may have come up to pieceAge later than the first.
func spend(frames []byte, waited time.Duration) ([]byte, int) {
	ms := uint32(max(0, waited-pieceAge) / time.Millisecond)
	if ms == 0 {
		return frames, 0
	}
	dropped, keep, rest := 0, frames[:0], frames
	for len(rest) > 0 {
		frame, after, err := wire.Next(rest)
		if err != nil {
			break // never happens: this node made these frames
		}
		left, expired := wire.SpendEach(frame, ms)
		keep, dropped, rest = append(keep, left...), dropped+expired, after
	}
	return keep, dropped
}
