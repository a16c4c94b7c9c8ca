package pubsub

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Receive handles a notice of another node. It reports whether the notice was one of this package and made sense.
func (x *Exchange) Receive(from object.NodeID, m *wire.Notice) bool {
	x.mu.Lock()
	p := x.peerLocked(from)
	x.mu.Unlock()
	p.reading.Lock()
	defer p.reading.Unlock()
	if m.ID != 0 { // else a message too long to keep its place
		if !p.follows(m) {
			return true
		}
		if m.ID != p.last+1 && !(m.What == whatInterest && len(m.Body) > 0 && m.Body[0]&listBegins != 0) {
			p.partial = nil
			x.again(p)
		}
		p.last = m.ID
	}
	switch m.What {
	case whatInterest:
		return x.learn(p, m)
	case whatAgain:
		x.mu.Lock()
		x.listLocked(p)
		x.mu.Unlock()
		return true
	case whatHeard, whatQuestion, whatAnswer:
		return x.takeNumber(p, m)
	case whatMessage:
		return x.deliver(p, m.Body)
	case whatPiece:
		return x.piece(p, m.Body)
	}
	return false
}

// takeNumber handles a notice whose body is one number.
func (x *Exchange) takeNumber(p *peer, m *wire.Notice) bool {
	if len(m.Body) != 8 {
		return false
	}
	switch number := binary.BigEndian.Uint64(m.Body); m.What {
	case whatQuestion:
		x.answerAfterWrites(question{p, number})
	case whatAnswer:
		x.round.answered(p, number)
	default:
		x.mu.Lock()
		p.heard = max(p.heard, number)
		x.heardLocked(p, number)
		x.mu.Unlock()
	}
	return true
}

// follows reports whether a notice is later than all earlier ones of its sender.
func (p *peer) follows(m *wire.Notice) bool {
	if m.Asker < p.inc || m.Asker == p.inc && m.ID <= p.last {
		return false
	}
	if m.Asker > p.inc {
		p.inc, p.last, p.partial = m.Asker, 0, nil
	}
	return true
}

// again asks a peer for its whole list.
func (x *Exchange) again(p *peer) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p.asks = true
	x.send(p, whatAgain, nil, true)
}

// learn takes a list of names to which clients of the peer have subscribed, or changes of it.
func (x *Exchange) learn(p *peer, m *wire.Notice) bool {
	flags, list, ok := parseInterests(m.Body)
	if !ok {
		return false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if flags&listBegins != 0 {
		x.forgetLocked(p)
		p.asks = false
	}
	for i := range list {
		x.putLocked(p, &list[i])
	}
	if flags&listEnds != 0 {
		x.showEventsLocked()
	}
	if flags&listWaits != 0 && !p.asks {
		x.adoptScopeLocked(p) // before the confirmation, after which the peer relies on its scope
		x.send(p, whatHeard, binary.BigEndian.AppendUint64(nil, m.ID), true)
	}
	return true
}

// putLocked records how many clients of a peer have subscribed to a name.
func (x *Exchange) putLocked(p *peer, i *Interest) {
	names := x.names[i.Topic]
	list := slices.DeleteFunc(names[i.Name], func(l listener) bool { return l.peer == p })
	if i.Clients > 0 {
		list = append(list, listener{p, *i})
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

// forgetLocked removes all that is known of a peer's clients.
func (x *Exchange) forgetLocked(p *peer) {
	for t := range p.names {
		for name := range p.names[t] {
			x.putLocked(p, &Interest{Topic: Topic(t), Name: name})
		}
	}
}

// piece puts a long message together. Pieces whose beginning was lost are dropped.
func (x *Exchange) piece(p *peer, body []byte) bool {
	if len(body) < 2 || len(p.partial)+len(body)-1 > wholeAbove {
		p.partial = nil
		return false
	}
	flags, part := body[0], body[1:]
	if flags&pieceBegins != 0 {
		p.partial = nil
	} else if p.partial == nil {
		return true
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
