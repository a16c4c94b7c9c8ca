package pubsub

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// The flags of a status.
const (
	statusProbe = 1 // the receiver shall answer with its own status
	statusGap   = 2 // notices of the receiver's stream were lost
)

// status is the state of both streams between two nodes, as its sender sees it.
type status struct {
	flags byte

	// Of the sender's stream:
	sent, last, attempt uint64

	// Of the receiver's stream:
	life     object.Incarnation // for which the other fields hold
	received uint64
	echo     uint64 // the attempt in the latest status that the sender has got
	// ignored is the time since the sender last published anything by a list of the receiver that has changed since; 0: it never did.
	ignored time.Duration
}

func (s *status) append(dst []byte) []byte {
	if dst == nil {
		dst = make([]byte, 0, 48)
	}
	dst = append(dst, s.flags)
	for _, field := range [...]uint64{s.sent, s.last, s.attempt, uint64(s.life), s.received, s.echo, uint64(s.ignored)} {
		dst = binary.AppendUvarint(dst, field)
	}
	return dst
}

func parseStatus(b []byte) (status, bool) {
	r := codec.NewReader(b, errMalformed)
	number := func() uint64 { return r.Uvarint(math.MaxUint64) }
	s := status{
		flags: r.Uint8(), sent: number(), last: number(), attempt: number(),
		life: object.Incarnation(number()), received: number(), echo: number(), ignored: time.Duration(r.Uvarint(math.MaxInt64)),
	}
	return s, r.End() == nil
}

func isProbe(m *wire.Notice) bool {
	return m.What == whatStatus && len(m.Body) > 0 && m.Body[0]&statusProbe != 0
}

// takeStatus handles a peer's status. REQUIRES: p.reading.
func (x *Exchange) takeStatus(p *peer, body []byte) bool {
	st, ok := parseStatus(body)
	if !ok {
		return false
	}
	p.stream.change(func(r *report) { r.attempt = st.attempt })
	if st.life == x.o.Life {
		x.confirm(p, &st)
	}
	gap := st.sent > p.received
	switch {
	case st.flags&statusProbe != 0 && !gap:
		p.stream.sendStatus(p.route.next(), 0)
	case gap && st.flags&statusGap == 0: // two reports of gaps must not answer each other for ever
		p.stream.sendStatus(p.route.next(), statusGap)
	}
	return true
}

// confirm applies what a status says about this node's stream. REQUIRES: p.reading.
func (x *Exchange) confirm(p *peer, st *status) {
	current, mustBegin := p.stream.confirm(st)
	p.confirmations.end(st.received)
	if mustBegin {
		x.mu.Lock()
		x.beginLocked(p, false)
		x.mu.Unlock()
	}
	if st.last > p.received { // a change of the list counts as heard only behind the messages that the peer has sent by the old list
		return
	}
	x.mu.RLock()
	news := p.heard < p.interest || p.doubted
	x.mu.RUnlock()
	if !news {
		return
	}
	x.mu.Lock()
	p.heard = max(p.heard, st.received)
	p.doubted = p.doubted && !(current && p.route.direct())
	x.heardLocked(p, p.heard)
	ignored := p.late.settle(p.heard, st.ignored)
	x.mu.Unlock()
	x.reportLoss(ignored)
}
