package pubsub

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// peer is another node.
type peer struct {
	id object.NodeID

	// What this node has sent. sending orders the numbers and the notices.
	sending sync.Mutex
	sent    uint64

	confirmations confirmations

	// Guarded by the exchange's lock.
	interest uint64 // the number of the latest notice of interest
	heard    uint64 // the latest number that the peer has confirmed
	scoped   uint64 // the peer uses this node's scope once it has confirmed this number
	scope    scope  // the peer's
	told     time.Time
	knows    bool                        // the peer was sent this node's list
	asks     bool                        // this node needs the peer's list
	names    [topics]map[string]struct{} // to which clients of the peer have subscribed

	// What the peer has sent. reading is taken before the exchange's lock.
	reading sync.Mutex
	inc     object.Incarnation
	last    uint64 // the latest number
	partial []byte // pieces of a long message; nil: there are none
}

const (
	// RepeatAfter is how long a list may stay unconfirmed before it is sent again.
	RepeatAfter = time.Second

	whatInterest = 1
	whatAgain    = 2
	whatHeard    = 3
	whatMessage  = 4
	whatPiece    = 5
	whatQuestion = 6
	whatAnswer   = 7

	listBegins = 1
	listEnds   = 2
	listWaits  = 4

	pieceBegins = 1
	pieceEnds   = 2

	listBytes  = 32 << 10  // of one notice of a list
	pieceBytes = 128 << 10 // of one piece of a message
	wholeAbove = 16 << 20  // messages above this are sent whole
)

func (x *Exchange) peerLocked(id object.NodeID) *peer {
	p := x.peers[id]
	if p == nil {
		p = &peer{id: id, knows: x.emptyLocked(), asks: true, scoped: 1}
		for t := range p.names {
			p.names[t] = make(map[string]struct{})
		}
		x.peers[id] = p
	}
	return p
}

// emptyLocked reports whether this node's list is empty.
func (x *Exchange) emptyLocked() bool {
	for t := range x.own {
		if len(x.own[t]) > 0 {
			return false
		}
	}
	return true
}

// send sends a notice with the next number. The number is used even if the notice is lost, when must is set: the receiver then finds the gap.
func (x *Exchange) send(p *peer, what uint8, body []byte, must bool) (number uint64, ok bool) {
	m := &wire.Notice{Header: x.o.Header(), What: what, Body: body}
	p.sending.Lock()
	defer p.sending.Unlock()
	m.ID = p.sent + 1
	ok = x.o.Links.Send(p.id, m)
	if ok || must {
		p.sent++
	}
	return m.ID, ok
}

// sendBody sends a published message, in pieces if it is long.
func (x *Exchange) sendBody(p *peer, body []byte) bool {
	switch {
	case len(body) <= pieceBytes:
		_, ok := x.send(p, whatMessage, body, false)
		return ok
	case len(body) > wholeAbove:
		return x.o.Links.Send(p.id, &wire.Notice{Header: x.o.Header(), What: whatMessage, Body: body})
	}
	p.sending.Lock()
	defer p.sending.Unlock()
	for flags := byte(pieceBegins); len(body) > 0; flags = 0 {
		part := body[:min(len(body), pieceBytes)]
		if body = body[len(part):]; len(body) == 0 {
			flags |= pieceEnds
		}
		m := &wire.Notice{Header: x.o.Header(), What: whatPiece, Body: append([]byte{flags}, part...)}
		p.sent++
		m.ID = p.sent
		if !x.o.Links.Send(p.id, m) {
			return false
		}
	}
	return true
}

// tellLocked tells a peer of changes, or the whole list if it does not have that yet.
func (x *Exchange) tellLocked(p *peer, changes []Interest) bool {
	if !p.knows {
		return x.listLocked(p)
	}
	return x.interestLocked(p, 0, changes)
}

// listLocked sends a peer the whole list.
func (x *Exchange) listLocked(p *peer) bool {
	var all []Interest
	for t := range x.own {
		for _, i := range x.own[t] {
			if i = p.scope.visible(i, x.slotOf(i.Topic, []byte(i.Name))); i.Clients > 0 {
				all = append(all, i)
			}
		}
	}
	p.knows = x.interestLocked(p, listBegins, all)
	return p.knows
}

func (x *Exchange) interestLocked(p *peer, flags byte, list []Interest) bool {
	for {
		body := []byte{flags}
		for len(list) > 0 && (len(body) == 1 || len(body)+len(list[0].Name) < listBytes) {
			body = appendInterest(body, &list[0])
			list = list[1:]
		}
		if len(list) == 0 {
			body[0] |= listEnds | listWaits
		}
		number, ok := x.send(p, whatInterest, body, true)
		p.interest, p.told = number, time.Now()
		if !ok {
			p.knows = false
			return false
		}
		if len(list) == 0 {
			return true
		}
		flags = 0
	}
}

// Tick sends the list again to the nodes that have not confirmed it, and asks for lists that have not come. It should be called about once in RepeatAfter.
func (x *Exchange) Tick() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.announceScopeLocked()
	members := x.o.Members()
	for id, p := range x.peers {
		if !slices.Contains(members, id) {
			x.forgetLocked(p)
			x.heardLocked(p, math.MaxUint64)
			delete(x.peers, id)
			x.showEventsLocked()
		}
	}
	for _, id := range members {
		p := x.peerLocked(id)
		if !p.knows || p.heard < p.interest && time.Since(p.told) >= RepeatAfter {
			x.listLocked(p)
		}
		if p.asks {
			x.send(p, whatAgain, nil, true)
		}
	}
}

// Up reports that a node can be reached again. The two then tell each other their lists.
func (x *Exchange) Up(id object.NodeID) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !slices.Contains(x.o.Members(), id) {
		return
	}
	p := x.peerLocked(id)
	if p.sent > 0 || !x.emptyLocked() {
		x.listLocked(p)
	}
	p.asks = true
	x.send(p, whatAgain, nil, true)
}

// Down reports that a node cannot be reached. Its clients count no longer, until it answers a Tick. The report may be late or
// wrong, and Up need not follow while the node serves subscribers.
func (x *Exchange) Down(id object.NodeID) {
	x.mu.Lock()
	if p := x.peers[id]; p != nil {
		x.forgetLocked(p)
		p.asks = true
		x.showEventsLocked()
		x.heardLocked(p, math.MaxUint64)
	}
	x.mu.Unlock()
	x.round.strike(func(p *peer) bool { return p != nil && p.id == id })
	if u := x.user.Load(); u != nil && u.Down != nil {
		u.Down()
	}
}
