package pubsub

import (
	"slices"
	"sync"
	"time"
)

const (
	// latenessPoll is how often a publisher that waits for a node checks whether that node is overdue.
	latenessPoll = 10 * time.Millisecond
	// confirmWait limits that wait. Publishers then skip the node for skipFor.
	confirmWait, skipFor = 250 * time.Millisecond, time.Second
)

// Delivery is the set of nodes that may not have one client's messages yet. The zero Delivery is empty. Only one goroutine may use it.
// See docs/design/fanout.md#the-reply-to-publish.
type Delivery struct {
	x     *Exchange
	peers []*peer
}

// Pending reports whether Await has anything to wait for. d may be nil.
func (d *Delivery) Pending() bool { return d != nil && len(d.peers) > 0 }

func (d *Delivery) add(x *Exchange, p *peer) {
	if d != nil && !slices.Contains(d.peers, p) {
		d.x = x
		d.peers = append(d.peers, p)
	}
}

// Expect adds the nodes with subscribers of a message that this node has published without the Delivery.
func (x *Exchange) Expect(m *Message, d *Delivery) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	x.eachListenerLocked(m, func(l *listener, _ int) { d.add(x, l.peer) })
}

// Await returns when the nodes have confirmed all that this node has sent them, and empties the set. It does not wait for a node that is
// overdue, down, or in another datacenter.
func (d *Delivery) Await() {
	requests := make([]*confirmation, 0, 8)
	for _, p := range d.peers {
		if c := d.x.askToConfirm(p); c != nil {
			requests = append(requests, c)
		}
	}
	clear(d.peers)
	d.peers = d.peers[:0]
	began := time.Now()
	for _, c := range requests {
		d.x.await(c, began)
	}
}

// confirmations are the open requests that a peer confirm this node's notices.
type confirmations struct {
	mu        sync.Mutex      // taken after the exchange's lock, and before stream.mu
	open      []*confirmation // by number
	skipUntil time.Time
}

type confirmation struct {
	peer   *peer
	number uint64 // of the latest notice before the request
	done   chan struct{}
}

// askToConfirm sends a request behind the earlier notices. It returns nil if nobody should wait for the peer.
func (x *Exchange) askToConfirm(p *peer) *confirmation {
	if !x.o.Near(p.id) || x.overdue(p) || p.route.crowded() {
		return nil
	}
	cs := &p.confirmations
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if time.Now().Before(cs.skipUntil) {
		return nil
	}
	number, sent := p.stream.probe()
	if !sent {
		return nil
	}
	c := &confirmation{peer: p, number: number, done: make(chan struct{})}
	cs.open = append(cs.open, c)
	return c
}

func (x *Exchange) overdue(p *peer) bool { return x.o.Overdue(p.id) }

func (x *Exchange) await(c *confirmation, began time.Time) {
	poll := time.NewTimer(latenessPoll)
	defer poll.Stop()
	for first := true; ; first = false {
		select {
		case <-c.done:
			return
		case <-poll.C:
		}
		switch {
		case x.overdue(c.peer):
			c.peer.confirmations.end(c.number)
		case time.Since(began) >= confirmWait:
			c.peer.confirmations.giveUp()
		case first:
			x.o.Suspect(c.peer.id)
		}
		poll.Reset(latenessPoll)
	}
}

// end ends the requests up to a number.
func (cs *confirmations) end(number uint64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for len(cs.open) > 0 && cs.open[0].number <= number {
		close(cs.open[0].done)
		cs.open[0] = nil
		cs.open = cs.open[1:]
	}
}

// giveUp ends all requests, and allows no new request for a while.
func (cs *confirmations) giveUp() {
	cs.mu.Lock()
	cs.skipUntil = time.Now().Add(skipFor)
	cs.mu.Unlock()
	cs.end(everything)
}
