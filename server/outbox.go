package server

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/server/conn"
)

// outbox holds what a client gets without having asked at that moment: messages of channels, and invalidations. A connection has one from
// its first subscription on.
//
// Everything that is written to such a client needs its write lock, so that pushes and replies do not mix. Those who put something into the box
// never wait: a pusher writes what the socket takes at once, and whoever holds the write lock at that moment does it before releasing it.
type outbox struct {
	s      *session
	pusher *pusher

	writing sync.Mutex
	held    bool // the session holds the write lock; only its goroutine uses this

	// names are what the client has subscribed to, by topic. The hub's lock guards them, and count has their numbers for others.
	names [4]map[string]struct{}
	count [4]atomic.Int32

	mu      sync.Mutex
	queue   [][]byte // shared with the boxes of other clients
	bytes   int64
	above   int64 // srv.nanos since when bytes is above the soft limit; 0: it is not
	waiting bool  // the pusher knows of the queue
	closed  bool
}

// PushLimits bound what waits for a client that has subscribed to something. Above Hard bytes the client is disconnected, and above Soft bytes
// when that lasts for SoftFor. 0: no limit.
type PushLimits struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// outbox returns the session's box, and makes it if there is none. Only the session's goroutine calls it.
func (s *session) outbox() *outbox {
	o := s.out.box.Load()
	if o == nil {
		o = &outbox{s: s, pusher: s.srv.hub.pusherOf(s.id)}
		for t := range o.names {
			o.names[t] = make(map[string]struct{})
		}
		s.out.box.Store(o)
	}
	return o
}

// put adds a push. It never waits. b must not change any more.
func (o *outbox) put(b []byte) {
	limits := &o.s.srv.live.Load().PubSubLimits
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return
	}
	o.queue = append(o.queue, b)
	o.bytes += int64(len(b))
	over := o.overLocked(limits)
	known := o.waiting
	o.waiting = true
	o.mu.Unlock()
	if over {
		o.cut()
	} else if !known {
		o.pusher.add(o)
	}
}

func (o *outbox) overLocked(l *PushLimits) bool {
	if l.Hard > 0 && o.bytes > l.Hard {
		return true
	}
	if l.Soft <= 0 || o.bytes <= l.Soft {
		o.above = 0
		return false
	}
	now := o.s.srv.nanos()
	if o.above == 0 {
		o.above = now
	}
	return now-o.above > int64(l.SoftFor)
}

// cut disconnects a client that reads too slowly.
func (o *outbox) cut() {
	o.close()
	o.s.conn.RecordClose(conn.OutputLimit, "messages over client-output-buffer-limit")
	o.s.kill()
}

// close drops what waits. Nothing more is taken.
func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed, o.queue, o.bytes = true, nil, 0
}

// waits returns how many bytes wait.
func (o *outbox) waits() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes
}

// next takes the next bytes to write off the queue: several pushes together, copied to the end of room, or one long one. nil: there are none.
func (o *outbox) next(room []byte) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.queue) == 0 {
		o.waiting = false
		return nil
	}
	n := 1
	b := o.queue[0]
	if len(o.queue) > 1 && len(b) < directBulk {
		b = room[:0]
		for n = 0; n < len(o.queue) && len(b)+len(o.queue[n]) <= directBulk; n++ {
			b = append(b, o.queue[n]...)
		}
	}
	o.bytes -= int64(len(b))
	clear(o.queue[:n])
	if o.queue = o.queue[n:]; len(o.queue) == 0 {
		o.queue = nil
	}
	return b
}

// deliver writes what waits, as far as the socket takes it at once. If it does not take all, a goroutine of the box's own goes on. If somebody
// else holds the write lock, that one delivers.
func (o *outbox) deliver(room []byte) {
	for o.writing.TryLock() {
		for b := o.next(room); b != nil; b = o.next(room) {
			n, err := o.s.conn.TryWrite(b)
			if err != nil {
				o.writing.Unlock()
				o.close()
				o.s.kill()
				return
			}
			if n < len(b) {
				rest := b[n:]
				if &b[0] == &room[:1][0] {
					rest = append([]byte(nil), rest...) // room is the caller's
				}
				o.s.srv.loops.Go(func() { o.finish(rest) })
				return
			}
		}
		o.writing.Unlock()
		if o.waits() == 0 {
			return
		}
	}
}

// finish writes what the socket did not take at once, and what has come meanwhile. It holds the write lock and releases it.
func (o *outbox) finish(rest []byte) {
	room := make([]byte, 0, directBulk)
	for ; rest != nil; rest = o.next(room) {
		if _, err := o.s.conn.Write(rest); err != nil {
			o.close()
			o.s.kill()
			break
		}
	}
	o.writing.Unlock()
	o.deliver(room)
}

// readyBox prepares the outbox for a batch. What a client with CLIENT TRACKING reads must be written before it is invalidated, so it holds the
// write lock for the whole batch.
func (s *session) readyBox() {
	s.Woken()
	if s.tracking != nil {
		s.out.lockPushes()
	}
}

// unlock releases the write lock. What has come meanwhile is delivered.
func (o *outbox) unlock() {
	o.writing.Unlock()
	if o.waits() > 0 {
		o.pusher.add(o)
	}
}

// pusher delivers the pushes of many clients on one goroutine.
type pusher struct {
	wake chan struct{}

	mu    sync.Mutex
	list  []*outbox
	awake bool
}

func (p *pusher) add(o *outbox) {
	p.mu.Lock()
	p.list = append(p.list, o)
	sleeps := !p.awake
	p.awake = true
	p.mu.Unlock()
	if sleeps {
		p.wake <- struct{}{}
	}
}

// run delivers until done is closed.
func (p *pusher) run(done <-chan struct{}) {
	room := make([]byte, 0, directBulk)
	var spare []*outbox
	for {
		select {
		case <-done:
			return
		case <-p.wake:
		}
		for {
			p.mu.Lock()
			list := p.list
			if len(list) == 0 {
				p.awake = false
				p.mu.Unlock()
				break
			}
			p.list = spare
			p.mu.Unlock()
			for _, o := range list {
				o.deliver(room)
			}
			clear(list)
			spare = list[:0]
		}
	}
}
