package pubsub

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// peer is another node.
type peer struct {
	id            object.NodeID
	route         route
	stream        stream
	confirmations confirmations

	// Guarded by the exchange's lock.
	member   bool
	lostAt   time.Time // when the route was last closed
	doubted  bool      // see Exchange.doubtLocked
	interest uint64    // the number of the latest notice of interest
	heard    uint64    // the latest number that the peer has confirmed
	scoped   uint64    // the peer uses this node's scope once it has confirmed this number
	scope    scope     // the peer's
	late     late
	asks     bool                        // this node lacks the peer's list, so the peer gets every message
	listedAt time.Time                   // when asks last became false
	names    [topics]map[string]struct{} // to which clients of the peer have subscribed

	// The peer's stream. reading is taken before the exchange's lock.
	reading  sync.Mutex
	life     object.Incarnation // 0: the peer has sent nothing yet
	received uint64             // the latest number
	gapAfter uint64             // received+1, when a gap was last reported
	partial  []byte             // pieces of a long message; nil: there are none
}

const (
	// RepeatAfter is how long a lost notice may stay unnoticed.
	RepeatAfter = time.Second

	whatInterest = 1
	whatBegin    = 2
	whatStatus   = 3
	whatMessage  = 4
	whatPiece    = 5
	whatQuestion = 6
	whatAnswer   = 7
	whatRelay    = 8
	whatRelayed  = 9

	listEnds = 1

	pieceBegins = 1
	pieceEnds   = 2

	listBytes = 32 << 10 // of one notice of a list
)

// peer returns the state of a node, and creates it if necessary.
func (x *Exchange) peer(id object.NodeID) *peer {
	x.mu.RLock()
	p := x.peers[id]
	x.mu.RUnlock()
	if p != nil {
		return p
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.peerLocked(id)
}

func (x *Exchange) peerLocked(id object.NodeID) *peer {
	if p := x.peers[id]; p != nil {
		return p
	}
	p := &peer{id: id, route: route{o: &x.o, to: id}, lostAt: time.Now()}
	p.stream = stream{route: &p.route, done: x.usedNumbers, sent: x.usedNumbers, last: x.usedNumbers}
	for t := range p.names {
		p.names[t] = make(map[string]struct{})
	}
	if x.o.Links.Linked(id) {
		p.route.hop.Store(uint64(id))
	}
	x.peers[id] = p
	x.forgetLocked(p)
	x.beginLocked(p, true)
	return p
}

// unreachableFor reports whether the peer has had no route for some time. REQUIRES: the exchange's lock.
func (p *peer) unreachableFor(d time.Duration) bool {
	return !p.route.open() && time.Since(p.lostAt) >= d
}

// meetMembers creates the peers of a new ring, so that no message leaves them out.
func (x *Exchange) meetMembers() {
	if x.epoch.Load() != x.o.Epoch() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.meetMembersLocked()
	}
}

func (x *Exchange) meetMembersLocked() {
	epoch := x.o.Epoch()
	for _, p := range x.peers {
		p.member = false
	}
	for _, id := range x.o.Members() {
		x.peerLocked(id).member = true
	}
	x.epoch.Store(epoch)
}

// beginLocked begins the stream to a peer anew, with this node's whole list.
func (x *Exchange) beginLocked(p *peer, restarted bool) {
	x.lost.Add(p.stream.begin(restarted))
	var all []Interest
	for t := range x.own {
		for _, i := range x.own[t] {
			if i = p.scope.visible(i, x.slotOf(i.Topic, []byte(i.Name))); i.Clients > 0 {
				all = append(all, i)
			}
		}
	}
	x.tellLocked(p, all)
	p.scoped = p.interest
}

// tellLocked sends a peer changes of this node's list.
func (x *Exchange) tellLocked(p *peer, list []Interest) {
	for more := true; more; {
		body := []byte{0}
		for len(list) > 0 && (len(body) == 1 || len(body)+len(list[0].Name) < listBytes) {
			body = appendInterest(body, &list[0])
			list = list[1:]
		}
		if more = len(list) > 0; !more {
			body[0] = listEnds
		}
		p.interest = p.stream.add(whatInterest, body)
	}
}

// restart forgets a peer's earlier process. REQUIRES: p.reading.
func (x *Exchange) restart(p *peer, life object.Incarnation) {
	first := p.life == 0
	p.life = life
	p.received, p.gapAfter = 0, 0
	p.partial = nil
	p.stream.change(func(r *report) { *r = report{life: life} })
	if first {
		return
	}
	x.mu.Lock()
	x.notePauseLocked()
	doubted := p.doubted
	p.doubted = false
	x.outdateListLocked(p)
	x.forgetLocked(p)
	x.heardLocked(p, everything)
	p.scope, p.late = allSlots, late{}
	x.beginLocked(p, true)
	x.showEventsLocked()
	x.mu.Unlock()
	if doubted {
		x.reportLoss([]Name{{}})
	}
}

// Tick finds lost notices and new routes, and gives up unreachable nodes. It must be called once in RepeatAfter.
func (x *Exchange) Tick() {
	x.mu.Lock()
	x.notePauseLocked()
	x.tickedAt = time.Now()
	x.meetMembersLocked()
	x.announceScopeLocked()
	loss := x.expireLocked()
	peers := slices.Collect(maps.Values(x.peers))
	x.mu.Unlock()
	if loss {
		x.reportLoss([]Name{{}})
	}
	for _, p := range peers {
		unconfirmed := p.stream.tick()
		relayed := x.checkRoute(p)
		x.mu.RLock()
		waits := p.asks || p.doubted || p.heard < p.interest
		x.mu.RUnlock()
		if unconfirmed || relayed || waits {
			p.stream.probe()
		}
	}
}

// expireLocked drops the messages for unreachable nodes, and deletes former members. It reports whether any subscriber may have missed messages.
func (x *Exchange) expireLocked() (loss bool) {
	isolated := x.isolatedLocked()
	loss = isolated && !x.isolated
	x.isolated = isolated
	for id, p := range x.peers {
		if !p.unreachableFor(keepFor) {
			continue
		}
		p.stream.abandon()
		if p.member {
			continue
		}
		loss = loss || p.doubted
		last, _ := p.stream.probe()
		x.usedNumbers = max(x.usedNumbers, last)
		x.forgetLocked(p)
		x.unlisted = slices.DeleteFunc(x.unlisted, func(q *peer) bool { return q == p })
		delete(x.peers, id)
	}
	return loss
}

// Up reports that the link to a node works.
func (x *Exchange) Up(id object.NodeID) {
	if slices.Contains(x.o.Members(), id) {
		p := x.peer(id)
		x.openRoute(p, id)
		p.stream.probe()
	}
}

// Down reports that the link to a node has failed. The report may be late or wrong, and Up need not follow while the node serves subscribers.
func (x *Exchange) Down(id object.NodeID) {
	silent := x.o.Silent(id)
	var cut []*peer
	x.mu.Lock()
	for _, p := range x.peers {
		if p.id == id && silent {
			x.doubtLocked(p)
		}
		if p.route.next() == id {
			cut = append(cut, p)
		}
	}
	x.mu.Unlock()
	for _, p := range cut {
		x.closeRoute(p)
	}
	if u := x.user.Load(); u != nil && u.Down != nil {
		u.Down()
	}
}
