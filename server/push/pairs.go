package push

import (
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
)

const (
	// spareWait is how long a pubsub.Spare waits for its original, unless a node fails before.
	spareWait = 500 * time.Millisecond
	// maxSpareBytes limits the spares that wait. Above it, the oldest are delivered early.
	maxSpareBytes = 32 << 20
	// spareOverhead is roughly the memory of a waiting spare without its channel and payload.
	spareOverhead = 200
	// maxUnpaired is how many IDs of delivered messages are remembered at least. An older message may be delivered twice.
	maxUnpaired = 1 << 16
)

// pairs delivers a message once, although both its original and its copy arrive. It prefers the original, since the originals of one
// primary arrive in the order of its writes. Its methods may be called concurrently.
type pairs struct {
	deliver func(*pubsub.Message) // of a copy; it must not block

	mu sync.Mutex
	// unpaired has the IDs of messages that have arrived once, and were delivered. The second map is the older one.
	unpaired [2]map[uint64]struct{}
	waiting  map[uint64]*pubsub.Message // spares without an original
	queue    []spare                    // oldest first; it also has spares that wait no more
	bytes    int                        // of queue
	timer    *time.Timer
}

type spare struct {
	id    uint64
	bytes int
	due   time.Time
}

// original reports whether an original is to be delivered. expectsCopy says that the copy would reach a subscriber of this node.
func (p *pairs) original(id uint64, expectsCopy bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch delivered := p.pairLocked(id); {
	case delivered:
		return false
	case p.waiting[id] != nil:
		delete(p.waiting, id)
	case expectsCopy:
		p.rememberLocked(id)
	}
	return true
}

// copy delivers a copy now, later or never. wanted says that it has a subscriber at this node.
func (p *pairs) copy(m *pubsub.Message, wanted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delivered := p.pairLocked(m.ID)
	if delivered || !wanted {
		return
	}
	if p.waiting == nil {
		p.waiting = make(map[uint64]*pubsub.Message)
	}
	s := spare{id: m.ID, bytes: spareOverhead + len(m.Name) + len(m.Payload), due: time.Now().Add(spareWait)}
	p.waiting[m.ID], p.queue, p.bytes = m, append(p.queue, s), p.bytes+s.bytes
	p.releaseLocked(m.Copy == pubsub.Substitute) // the earlier messages of its client may wait here
}

// flush delivers all spares, because their originals may have been lost.
func (p *pairs) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.releaseLocked(true)
}

func (p *pairs) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = nil
	p.releaseLocked(false)
}

// releaseLocked delivers all spares, or only those that may wait no longer.
func (p *pairs) releaseLocked(all bool) {
	for now := time.Now(); len(p.queue) > 0; p.queue = p.queue[1:] {
		s := p.queue[0]
		if m := p.waiting[s.id]; m != nil {
			if !all && p.bytes <= maxSpareBytes && now.Before(s.due) {
				break
			}
			delete(p.waiting, s.id)
			p.rememberLocked(s.id)
			p.deliver(m)
		}
		p.bytes -= s.bytes
	}
	if len(p.queue) > 0 && p.timer == nil {
		p.timer = time.AfterFunc(time.Until(p.queue[0].due), p.expire)
	}
}

// pairLocked reports whether a message was delivered already, and forgets it then.
func (p *pairs) pairLocked(id uint64) bool {
	for _, ids := range p.unpaired {
		if _, has := ids[id]; has {
			delete(ids, id)
			return true
		}
	}
	return false
}

func (p *pairs) rememberLocked(id uint64) {
	if p.unpaired[0] == nil || len(p.unpaired[0]) >= maxUnpaired {
		p.unpaired[0], p.unpaired[1] = make(map[uint64]struct{}), p.unpaired[0]
	}
	p.unpaired[0][id] = struct{}{}
}
