package pubsub

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// maxMessageBytes is above the length of any channel and payload together.
const maxMessageBytes = 4 << 30

// Receive handles a notice of another node. It reports whether the notice was one of this package and made sense.
func (x *Exchange) Receive(from object.NodeID, m *wire.Notice) bool {
	hop := from
	switch m.What {
	case whatRelay:
		return x.relay(from, m.Body)
	case whatRelayed:
		var ok bool
		if from, m, ok = parseRelayed(m.Body); !ok {
			return false
		}
	}
	p := x.peer(from)
	p.reading.Lock()
	defer p.reading.Unlock()
	if m.Asker < p.life {
		return true
	}
	if m.Asker > p.life {
		x.restart(p, m.Asker)
	}
	x.arrived(p, hop, m)
	switch {
	case m.What == whatStatus:
		return x.takeStatus(p, m.Body)
	case m.ID <= p.received:
	case m.ID == p.received+1 || m.What == whatBegin:
		return x.takeNext(p, m)
	case p.gapAfter != p.received+1:
		p.gapAfter = p.received + 1
		p.stream.sendStatus(p.route.next(), statusGap)
	}
	return true
}

// takeNext handles the next notice of a peer's stream. REQUIRES: p.reading.
func (x *Exchange) takeNext(p *peer, m *wire.Notice) (ok bool) {
	switch m.What {
	case whatBegin:
		ok = x.takeBegin(p, m.Body)
	case whatInterest:
		ok = x.learn(p, m.Body)
	case whatQuestion, whatAnswer:
		ok = x.takeRound(p, m)
	case whatMessage:
		ok = x.deliver(p, m.Body)
	case whatPiece:
		ok = x.piece(p, m.Body)
	}
	p.received = m.ID
	p.stream.change(func(r *report) { r.received = m.ID })
	if ok && m.What == whatInterest && m.Body[0]&listEnds != 0 {
		p.stream.sendStatus(p.route.next(), 0)
	}
	return ok
}

// takeBegin handles the beginning of a peer's stream. The peer's list follows.
func (x *Exchange) takeBegin(p *peer, body []byte) bool {
	names, ok := parseMissed(body, p.received)
	if !ok {
		return false
	}
	p.partial = nil
	x.mu.Lock()
	x.outdateListLocked(p)
	x.forgetLocked(p)
	x.mu.Unlock()
	x.reportLoss(names)
	return true
}

// takeRound handles a question or an answer.
func (x *Exchange) takeRound(p *peer, m *wire.Notice) bool {
	if len(m.Body) != 8 {
		return false
	}
	if id := binary.BigEndian.Uint64(m.Body); m.What == whatQuestion {
		x.answerAfterWrites(question{p, id})
	} else {
		x.round.answered(p, id)
	}
	return true
}

// learn takes a list of names to which clients of the peer have subscribed, or changes of it.
func (x *Exchange) learn(p *peer, body []byte) bool {
	flags, list, ok := parseInterests(body)
	if !ok {
		return false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.outdateListLocked(p)
	for i := range list {
		x.putLocked(p, &list[i])
	}
	if flags&listEnds == 0 {
		return true
	}
	if p.asks {
		p.asks, p.listedAt = false, time.Now()
		x.unlisted = slices.DeleteFunc(x.unlisted, func(q *peer) bool { return q == p })
	}
	x.showEventsLocked()
	x.adoptScopeLocked(p) // before the confirmation, after which the peer relies on its scope
	return true
}

// putLocked records how many clients of a peer have subscribed to a name.
func (x *Exchange) putLocked(p *peer, i *Interest) {
	names := x.names[i.Topic]
	list := slices.DeleteFunc(names[i.Name], func(l listener) bool { return l.peer == p })
	if i.Clients > 0 {
		list = append(list, listener{p, *i, []Name{{i.Topic, i.Name}}})
		p.names[i.Topic][i.Name] = struct{}{}
	} else {
		delete(p.names[i.Topic], i.Name)
	}
	if len(list) == 0 {
		delete(names, i.Name)
	} else {
		names[i.Name] = list
	}
}

// forgetLocked removes all that is known of a peer's clients. The peer gets every message until its list has arrived.
func (x *Exchange) forgetLocked(p *peer) {
	if !p.asks {
		x.unlisted = append(x.unlisted, p)
	}
	p.asks = true
	for t := range p.names {
		for name := range p.names[t] {
			x.putLocked(p, &Interest{Topic: Topic(t), Name: name})
		}
	}
}

// piece puts a long message together.
func (x *Exchange) piece(p *peer, body []byte) bool {
	if len(body) < 2 || len(p.partial)+len(body) > maxMessageBytes {
		p.partial = nil
		return false
	}
	flags, part := body[0], body[1:]
	if flags&pieceBegins != 0 {
		p.partial = nil
	} else if p.partial == nil {
		return false
	}
	p.partial = append(p.partial, part...)
	if flags&pieceEnds == 0 {
		return true
	}
	whole := p.partial
	p.partial = nil
	return x.deliver(p, whole)
}

func (x *Exchange) deliver(p *peer, body []byte) bool {
	m, ok := parseMessage(body)
	if u := x.user.Load(); ok && u != nil {
		m.From = p.id
		u.Deliver(&m)
	}
	return ok
}

func appendInterest(dst []byte, i *Interest) []byte {
	dst = binary.AppendUvarint(append(dst, byte(i.Topic)), uint64(i.Clients))
	dst = binary.AppendUvarint(dst, uint64(i.Whole))
	dst = binary.AppendUvarint(dst, uint64(len(i.Name)))
	return append(dst, i.Name...)
}

// errMalformed is the error of a notice that cannot be decoded.
var errMalformed = errors.New("pubsub: malformed notice")

func parseInterests(b []byte) (flags byte, list []Interest, ok bool) {
	r := codec.NewReader(b, errMalformed)
	flags = r.Uint8()
	for r.Len() > 0 {
		i := Interest{Topic: Topic(r.Uint8()), Clients: int(r.Uvarint(1 << 32)), Whole: int(r.Uvarint(1 << 32)), Name: string(r.Bytes())}
		r.Require(i.Topic != 0 && i.Topic < topics)
		list = append(list, i)
	}
	return flags, list, r.Err() == nil
}

// The flags of a message.
const (
	messageEvent = 1
	messageID    = 2
	copyShift    = 2 // two bits have the Copy

	messageStamp     = 16
	messageContested = 32
	messageSpanning  = 64
)

func appendMessage(dst []byte, m *Message) []byte {
	if dst == nil {
		dst = make([]byte, 0, 28+len(m.Name)+len(m.Payload))
	}
	flags := byte(0)
	if m.Event {
		flags = messageEvent
	}
	if m.ID != 0 {
		flags |= messageID | byte(m.Copy)<<copyShift
	}
	if m.Order.At != 0 {
		flags |= messageStamp
	}
	if m.Order.Contested {
		flags |= messageContested
	}
	if m.Order.Spanning {
		flags |= messageSpanning
	}
	dst = append(binary.AppendUvarint(append(dst, flags, byte(m.Topic)), uint64(len(m.Name))), m.Name...)
	if m.ID != 0 {
		dst = binary.BigEndian.AppendUint64(dst, m.ID)
	}
	if m.Order.At != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(m.Order.At))
	}
	return append(dst, m.Payload...)
}

func parseMessage(b []byte) (m Message, ok bool) {
	r := codec.NewReader(b, errMalformed)
	flags := r.Uint8()
	m = Message{Event: flags&messageEvent != 0, Topic: Topic(r.Uint8()), Name: r.Bytes()}
	if flags&messageID != 0 {
		m.ID, m.Copy = r.Uint64(), Copy(flags>>copyShift&3)
		r.Require(m.ID != 0 && m.Copy <= Substitute)
	}
	if flags&messageStamp != 0 {
		m.Order = object.WriteOrder{At: object.HLC(r.Uint64()), Contested: flags&messageContested != 0, Spanning: flags&messageSpanning != 0}
	}
	m.Payload = r.Rest()
	return m, r.Err() == nil && (m.Topic == Channel || m.Topic == Shard)
}
