package peer

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
)

// taker hands the long messages of one connection to the node, on a goroutine of its own. To check, merge and store tens of
// megabytes takes longer than pings and other messages may wait.
type taker struct {
	link   *link
	half   *half
	lanes  *lanes // may be nil
	frames chan longFrame

	holds int  // bytes counted for the message that the handler has
	timed bool // link.handled is the time of that message
}

// longFrame is the frame of a long message.
type longFrame struct {
	bytes []byte
	size  int           // the bytes counted for it
	began time.Duration // when its first piece came
}

// takerFrames is how many long messages may wait for the handler: as many as fit into the default of Limits.LongBytes.
const takerFrames = 512

// piece handles a part of a long message. A message for which there is no room is read and dropped: if the reader stopped, it
// would hold up all other messages, and the pings.
func (r *reader) piece(body []byte) error {
	k := r.link
	size, err := r.joiner.begins(body)
	if err != nil {
		return err
	}
	now := k.links.now()
	k.moved.Store(int64(now))
	if size > 0 {
		r.began = now
		held := int(k.held.Load())
		if r.joiner.skip = held > 0 && held+size > k.links.limits.LongBytes; r.joiner.skip {
			k.unheld.Add(1)
		} else {
			r.holds = size
			k.held.Add(int64(size))
		}
	}
	frame, err := r.joiner.add(body)
	if err != nil || frame == nil {
		return err
	}
	r.hand(longFrame{frame, r.holds, r.began})
	r.holds = 0
	return nil
}

// hand gives a frame to the taker.
func (r *reader) hand(f longFrame) {
	if r.taker == nil {
		t := &taker{link: r.link, half: r.half, lanes: r.lanes, frames: make(chan longFrame, takerFrames)}
		r.taker = t
		r.link.links.owned.Go(func() { t.link.feed(t) })
	}
	select {
	case r.taker.frames <- f:
	default:
		r.link.unheld.Add(1)
		r.link.held.Add(-int64(f.size))
	}
}

// end releases the unfinished message and ends the taker.
func (r *reader) end() {
	r.link.held.Add(-int64(r.holds))
	if r.taker != nil {
		close(r.taker.frames)
	}
}

// next implements source: it waits for a long message, and decodes it.
func (t *taker) next() ([]wire.Message, bool) {
	k := t.link
	k.held.Add(-int64(t.holds))
	if t.timed {
		k.handled.Store(0)
	}
	f, ok := <-t.frames
	if t.holds, t.timed = f.size, false; !ok || k.links.ctx.Err() != nil {
		return nil, ok
	}
	m, err := wire.Decode(f.bytes)
	switch {
	case errors.Is(err, wire.ErrRow):
		k.badRows.Add(1)
		return nil, true
	case err != nil:
		k.complain(err)
		k.loseIn(t.half)
		return nil, true
	}
	t.lanes.await() // a long message does not overtake the messages in the lanes
	now := k.links.now()
	if h := m.Head(); h.Budget > 0 { // minus the time since its first piece
		h.Budget = uint32(max(1, int64(h.Budget)-int64((now-f.began)/time.Millisecond)))
	}
	t.timed = k.handled.CompareAndSwap(0, int64(now)) // fails while the handler has one from an earlier connection
	return []wire.Message{m}, true
}
