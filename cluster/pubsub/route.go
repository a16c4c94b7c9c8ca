package pubsub

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const (
	// relayCandidates is how many nodes are tried at once as the relay to a peer. The fastest is taken.
	relayCandidates = 4
	// relayTicks is after how many ticks without a notice a relay counts as useless.
	relayTicks = 2
)

// route is the way to a peer: its link, or the links of a third node, the relay.
type route struct {
	o  *Options
	to object.NodeID
	// hop is the peer itself, the relay, or 0 while the peer is unreachable. It changes under the exchange's lock.
	hop   atomic.Uint64
	quiet atomic.Int32 // ticks since the peer's last notice over this route; counted only for a relay
}

func (r *route) next() object.NodeID { return object.NodeID(r.hop.Load()) }

func (r *route) open() bool { return r.next() != 0 }

func (r *route) direct() bool { return r.next() == r.to }

// works reports whether the route is open, and its first link is up. A link goes down before the exchange is notified.
func (r *route) works() bool {
	hop := r.next()
	return hop != 0 && r.o.Links.Linked(hop)
}

func (r *route) crowded() bool {
	hop := r.next()
	return hop != 0 && r.o.Links.Crowded(hop)
}

// send reports whether the link to hop has taken a notice for the peer.
func (r *route) send(hop object.NodeID, number uint64, what uint8, body []byte) bool {
	if hop == 0 {
		return false
	}
	m := &wire.Notice{Header: r.o.Header(), What: what, Body: body}
	if hop == r.to {
		m.ID = number
		return r.o.Links.Send(hop, m)
	}
	m.What, m.Body = whatRelay, make([]byte, 0, 25+len(body))
	for _, field := range [...]uint64{uint64(r.to), uint64(m.Asker), number} {
		m.Body = binary.BigEndian.AppendUint64(m.Body, field)
	}
	m.Body = append(append(m.Body, what), body...)
	return r.o.Links.Send(hop, m)
}

// relay passes a notice on to its receiver. If the notice is dropped here, its sender repeats it.
func (x *Exchange) relay(from object.NodeID, body []byte) bool {
	if len(body) < 8 {
		return false
	}
	to := object.NodeID(binary.BigEndian.Uint64(body))
	if x.o.Links.Linked(to) && !x.o.Links.Crowded(to) {
		passed := binary.BigEndian.AppendUint64(make([]byte, 0, len(body)), uint64(from))
		x.o.Links.Send(to, &wire.Notice{Header: x.o.Header(), What: whatRelayed, Body: append(passed, body[8:]...)})
	}
	return true
}

// parseRelayed returns the notice inside a relayed notice, and its sender.
func parseRelayed(body []byte) (from object.NodeID, m *wire.Notice, ok bool) {
	r := codec.NewReader(body, errMalformed)
	from = object.NodeID(r.Uint64())
	m = &wire.Notice{Header: wire.Header{Asker: object.Incarnation(r.Uint64()), ID: r.Uint64()}, What: r.Uint8(), Body: r.Rest()}
	return from, m, r.Err() == nil && from != 0
}

// seek probes a peer over its link, or else through some possible relays. An answer opens the route.
func (x *Exchange) seek(p *peer) {
	if x.o.Links.Linked(p.id) {
		p.stream.sendStatus(p.id, statusProbe)
		return
	}
	relays := slices.DeleteFunc(slices.Clone(x.o.Members()), func(id object.NodeID) bool { return !x.o.Links.Linked(id) })
	rand.Shuffle(len(relays), func(i, j int) { relays[i], relays[j] = relays[j], relays[i] })
	for _, id := range relays[:min(len(relays), relayCandidates)] {
		p.stream.sendStatus(id, statusProbe)
	}
}

// arrived learns from the way by which a peer's notice has come. A link that is up works in both directions, so that way leads back.
func (x *Exchange) arrived(p *peer, hop object.NodeID, m *wire.Notice) {
	r := &p.route
	present := r.next()
	switch {
	case hop == present:
		r.quiet.Store(0)
	case !x.o.Links.Linked(hop):
	case hop == p.id, present == 0:
		x.openRoute(p, hop)
		p.stream.probe()
	case present == p.id && isProbe(m), r.quiet.Load() >= relayTicks: // the peer has found the present route broken
		x.openRoute(p, hop)
		p.stream.sendStatus(hop, 0) // no probe: two nodes could then move each other between two routes for ever
	}
}

// openRoute sends a peer's notices through a node from now on. A status must follow, which shows what the earlier route has lost.
func (x *Exchange) openRoute(p *peer, hop object.NodeID) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p.route.hop.Store(uint64(hop))
	p.route.quiet.Store(0)
	x.showEventsLocked()
}

// closeRoute ends all waits for a peer, and seeks another route. The peer's clients do not count meanwhile, but their messages are kept.
func (x *Exchange) closeRoute(p *peer) {
	x.mu.Lock()
	if p.route.open() {
		p.route.hop.Store(0)
		p.lostAt = time.Now()
	}
	x.giveUpLocked(p)
	x.showEventsLocked()
	x.mu.Unlock()
	p.confirmations.end(everything)
	x.round.strike(func(q *peer) bool { return q == p })
	x.seek(p)
}

// checkRoute runs at each tick. It closes a route that has failed, and seeks a better route. It reports whether the route needs a probe.
func (x *Exchange) checkRoute(p *peer) (probe bool) {
	r := &p.route
	switch {
	case !r.open():
		x.seek(p)
	case !r.works(), !r.direct() && r.quiet.Add(1) > relayTicks:
		x.closeRoute(p)
	case !r.direct():
		if x.o.Links.Linked(p.id) {
			x.seek(p)
		}
		return true
	}
	return false
}
