package peer

import (
	"sync"
	"sync/atomic"
)

const (
	// corkBytes is how much a link holds back. Its receiver then has enough to work on.
	corkBytes = 32 << 10
	// flushedLinks is how many links one Flush writes itself. The writers of further links work in parallel.
	flushedLinks = 4
)

// cork lists the links that hold messages back.
//
// Invariant: a link is listed only while the cork is on, and whoever takes the list visits each of its links.
type cork struct {
	on atomic.Bool // cleared under mu

	mu    sync.Mutex // taken under a link's mutex
	first *link      // see link.nextCorked
}

// tryWriter is a plain socket.
type tryWriter interface {
	// TryWrite writes as much of b as the socket takes at once.
	TryWrite(b []byte) int
}

// Cork holds short messages back, so that all messages of a round share one write for each peer. It returns false if the links are corked
// already. After true, the caller must call Flush soon. Pings and pongs are never held back.
func (l *Links) Cork() bool {
	return !l.cork.on.Load() && l.cork.on.CompareAndSwap(false, true)
}

// Flush ends the cork. The caller writes the held messages itself if a socket takes them at once, which saves waking a thread. Otherwise the
// link's writer gets them. It never waits for the network, and any goroutine may call it.
func (l *Links) Flush() {
	c := &l.cork
	if !c.on.Load() {
		return
	}
	c.mu.Lock()
	k := c.first
	c.first = nil
	c.on.Store(false)
	c.mu.Unlock()
	for i := 0; k != nil; i++ {
		k = k.uncork(i < flushedLinks)
	}
}

// holdLocked reports whether the queue waits for the end of the cork.
func (k *link) holdLocked() bool {
	c := &k.links.cork
	if !c.on.Load() || !k.queue.small() {
		return false
	}
	if !k.corked {
		c.mu.Lock()
		if k.corked = c.on.Load(); k.corked {
			k.nextCorked, c.first = c.first, k
		}
		c.mu.Unlock()
	}
	return k.corked
}

// uncork sends the queue on its way, and returns the next link of the list.
func (k *link) uncork(write bool) (next *link) {
	k.mu.Lock()
	next, k.nextCorked, k.corked = k.nextCorked, nil, false
	h := k.out
	socket := k.beginFlushLocked(write)
	if socket == nil {
		k.resumeLocked()
		k.mu.Unlock()
		return next
	}
	p := k.queue.takeOpen()
	k.mu.Unlock()

	written := socket.TryWrite(p.bytes)

	k.mu.Lock()
	defer k.mu.Unlock()
	if written == len(p.bytes) || k.out != h {
		k.endFlushLocked(h, p, written)
		return next
	}
	// The link's writer runs as long as h is the connection out, so Close has not finished waiting.
	k.links.owned.Go(func() { k.finishFlush(h, p, written) })
	return next
}

// beginFlushLocked takes the writer's place and the connection's turn. It returns nil if the queue is left to the writer.
func (k *link) beginFlushLocked(wanted bool) tryWriter {
	q := &k.queue
	if !wanted || k.out == nil || k.writing || k.awake || len(q.open) == 0 || !q.small() || q.opened != 0 {
		return nil
	}
	socket, plain := k.out.socket.(tryWriter)
	if !plain {
		return nil
	}
	select {
	case k.out.turn <- struct{}{}:
		k.writing = true
		return socket
	default:
		return nil
	}
}

// finishFlush waits until the socket has taken the rest of p. The turn is still held, because a frame may be cut.
func (k *link) finishFlush(h *half, p piece, written int) {
	n, err := h.socket.Write(p.bytes[written:])
	if err != nil {
		k.loseOut(h)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.endFlushLocked(h, p, written+n)
}

// endFlushLocked gives the connection back to the writer.
func (k *link) endFlushLocked(h *half, p piece, written int) {
	<-h.turn
	if k.out != h {
		return
	}
	k.writing = false
	k.doneLocked(p.size, p.frames, p.bytes)
	k.counts.bytesOut += uint64(written)
	k.counts.writes++
	k.resumeLocked()
}

// resumeLocked wakes the writer if anything waits for it.
func (k *link) resumeLocked() {
	if k.queue.hasShort() || k.queue.longBytes > 0 {
		k.wakeLocked()
	}
}
