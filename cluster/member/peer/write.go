package peer

import (
	"io"
	"runtime"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/sys"
)

// write writes queued messages until the connection is lost.
func (k *link) write(h *half) {
	k.links.owned.Go(func() { k.readReports(h) })
	w := writer{link: k, conn: sys.Socket(h.conn)}
	for {
		k.mu.Lock()
		for k.out == h && !w.hasWorkLocked() {
			k.awake = false
			k.mu.Unlock()
			<-k.wake
			// The goroutine that woke the writer usually sends more.
			runtime.Gosched()
			k.mu.Lock()
		}
		if k.out != h {
			k.mu.Unlock()
			return
		}
		k.awake, k.writing = true, true
		pongAt := h.pongAt
		w.pieces = k.queue.take(w.pieces[:0])
		if len(w.long.rest) == 0 && w.encoded == nil {
			if next, some := k.queue.takeLong(); some {
				k.longRate.began, w.longSize = k.links.now(), next.size
				w.encode(next)
			}
		}
		k.mu.Unlock()

		bytes, count, spare := sum(w.pieces)
		err := w.write()
		longBytes, longCount := 0, 0
		if err == nil {
			longBytes, longCount, err = w.writeLong()
		}

		k.mu.Lock()
		lost := k.out != h
		if !lost {
			k.writing = false
			if h.pongAt == pongAt {
				h.pongAt = 0
			}
			k.queue.done(bytes, count+longCount, spare)
			k.wroteLocked(longBytes, longCount, w.longSize)
			if k.queue.bytes <= k.links.limits.QueueBytes/2 {
				k.crowd(false)
			}
			k.counts.bytesOut += w.written
			k.counts.writes += w.writes
			k.counts.expired += w.expired
		}
		w.written, w.writes, w.expired = 0, 0, 0
		k.mu.Unlock()
		if err != nil && !lost {
			k.loseOut(h)
		}
	}
}

// sum returns the bytes and messages of some pieces, and a buffer for reuse.
func sum(pieces []piece) (bytes, count int, spare []byte) {
	for i := range pieces {
		bytes += pieces[i].size
		count += pieces[i].frames
		if pieces[i].bytes != nil {
			spare = pieces[i].bytes
		}
	}
	return bytes, count, spare
}

// writer turns queued messages into write calls.
type writer struct {
	link     *link
	conn     io.Writer
	pieces   []piece
	encoded  chan []byte // capacity 1: the frame of the next long message, empty if its budget is spent; nil: none is being encoded
	longSize int         // frame length of the last long message that was begun
	long     cutter      // the rest of the long message under way

	written, writes, expired uint64 // since last asked
}

// hasWorkLocked reports whether something can be written, or begun.
func (w *writer) hasWorkLocked() bool {
	q := &w.link.queue
	return q.hasShort() || len(w.long.rest) > 0 || len(w.encoded) > 0 || w.encoded == nil && len(q.long) > 0
}

// encode makes the frame of a long message on another goroutine. Finding memory for it takes longer than short messages should wait.
func (w *writer) encode(long piece) {
	k, encoded := w.link, make(chan []byte, 1)
	w.encoded = encoded
	k.links.owned.Go(func() {
		frame, _ := spend(wire.AppendFrame(object.Room(long.size), long.big), k.links.now()-long.came)
		encoded <- frame
		k.mu.Lock()
		defer k.mu.Unlock()
		k.wakeLocked()
	})
}

// packer is what a writer needs to encode or pack messages. Links share a few, so idle links hold none.
type packer struct {
	encoder wire.Encoder
	buf     []byte
}

// write writes the pieces, with one call unless they are large.
func (w *writer) write() error {
	if len(w.pieces) == 0 {
		return nil
	}
	defer clear(w.pieces)
	if p := &w.pieces[0]; len(w.pieces) == 1 && p.big == nil {
		wire.Seal(p.bytes)
		return w.put(w.spend(p.bytes, p.came), false)
	}
	by := w.packer()
	defer w.link.links.packers.Put(by)
	buf := by.buf[:0]
	for i := range w.pieces {
		buf = w.append(by, buf, &w.pieces[i])
		last := i == len(w.pieces)-1
		if len(buf) < pieceBytes && !last {
			continue
		}
		if err := w.put(buf, !last); err != nil {
			return err
		}
		buf = buf[:0]
	}
	if by.buf = buf; cap(buf) > 4*pieceBytes {
		by.buf = nil
	}
	return nil
}

func (w *writer) packer() *packer {
	if by, ok := w.link.links.packers.Get().(*packer); ok {
		return by
	}
	return &packer{}
}

// piecesAtOnce is how many pieces of a long message one write takes. So other messages wait for no more than these.
const piecesAtOnce = 4

// writeLong writes some pieces of the long message under way, or of the next one. It returns how many bytes and messages of the
// queue are done.
func (w *writer) writeLong() (bytes, count int, err error) {
	if len(w.encoded) > 0 {
		if w.long.rest, w.encoded = <-w.encoded, nil; len(w.long.rest) == 0 {
			w.expired++
			return w.longSize, 1, nil
		}
	}
	before := len(w.long.rest)
	if before == 0 {
		return 0, 0, nil
	}
	by := w.packer()
	defer w.link.links.packers.Put(by)
	buf := by.buf[:0]
	for i := 0; i < piecesAtOnce && len(w.long.rest) > 0; i++ {
		buf = w.long.append(buf)
	}
	by.buf = buf
	if len(w.long.rest) == 0 {
		w.long.body = nil
		count = 1
	}
	return before - len(w.long.rest), count, w.put(buf, true)
}

// append appends the frames of p that still have budget.
func (w *writer) append(by *packer, buf []byte, p *piece) []byte {
	start := len(buf)
	if p.big == nil {
		wire.Seal(p.bytes)
		buf = append(buf, p.bytes...)
	} else {
		// There is no error: Send has checked the size.
		buf, _ = by.encoder.AppendFrame(buf, p.big)
	}
	return buf[:start+len(w.spend(buf[start:], p.came))]
}

// spend takes the wait of a piece off the budgets of its frames, in place, and returns the remaining frames.
func (w *writer) spend(frames []byte, came time.Duration) []byte {
	if came == 0 {
		return frames
	}
	left, dropped := spend(frames, w.link.links.now()-came)
	w.expired += uint64(dropped)
	return left
}

// put writes whole frames, in parts if they are long, and records progress. more says that more follows.
func (w *writer) put(b []byte, more bool) error {
	for len(b) > 0 {
		n, err := w.conn.Write(b[:min(len(b), 2*pieceBytes)])
		w.written += uint64(n)
		w.writes++
		if err != nil {
			return err
		}
		if b = b[n:]; len(b) > 0 || more {
			w.link.moved.Store(int64(w.link.links.now()))
		}
	}
	return nil
}

// source yields the messages of one connection: the short messages, or the long messages.
type source interface {
	// next waits for messages, which are valid until the next call. It may return none. It returns false at the end.
	next() ([]wire.Message, bool)
}

// feed hands the messages of a source to the handler, and returns at the end of the source. When the handler detaches a call, a new
// goroutine continues. So only one goroutine at a time uses the source.
func (k *link) feed(s source) {
	ended := make(chan struct{})
	k.feedUntilDetached(s, ended)
	<-ended
}

func (k *link) feedUntilDetached(s source, ended chan<- struct{}) {
	detached := false
	detach := func() {
		detached = true
		k.links.owned.Go(func() { k.feedUntilDetached(s, ended) })
	}
	for !detached {
		ms, ok := s.next()
		if !ok {
			close(ended)
			return
		}
		if len(ms) > 0 {
			k.received.Add(uint64(len(ms)))
			k.links.handler.Receive(k.id, ms, detach)
		}
	}
}

// rateLife is how long a measured rate is used.
const rateLife = 5 * time.Second

// writeRate is how fast long messages are written to a peer, as measured by the last one.
type writeRate struct {
	began time.Duration // when the message under way was begun; 0: there is none
	took  time.Duration // how long the last one took
	bytes int
	at    time.Duration // when the last one was finished
}

// within reports whether so many bytes can be written in time d. It returns true if the rate is not known.
func (r *writeRate) within(bytes int, d, now time.Duration) bool {
	if r.bytes == 0 || now-r.at > rateLife {
		return true
	}
	return float64(bytes)/float64(r.bytes)*float64(r.took) <= float64(d)
}

// takesLong reports whether a long message of this size would be queued, and written within this time.
func (k *link) takesLong(size int, within time.Duration) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.out == nil {
		return true
	}
	return k.longRoomLocked(size) && k.longRate.within(k.queue.longBytes+size, within, k.links.now())
}

// wroteLocked records that bytes of long messages were written, and that count messages are complete. size is the length of the
// last one.
func (k *link) wroteLocked(bytes, count, size int) {
	k.queue.longBytes -= bytes
	if count == 0 {
		return
	}
	now := k.links.now()
	k.longRate = writeRate{took: now - k.longRate.began, bytes: size, at: now}
}
