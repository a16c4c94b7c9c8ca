package gossip

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/datatype/object"
)

// echo is a ping for distant members. memberlist's ping drops an answer after probeTimeout, but the answer to an echo counts when it arrives.
//
//	version u8 = 1 | kind u8: 3 question, 4 answer | member u64 | incarnation u64 | sent i64 | the asker's gossip address
type echo struct {
	kind        byte
	member      object.NodeID      // only this node answers
	incarnation object.Incarnation // of the member; 0 in the question
	sent        int64              // Unix nanoseconds by the asker's clock
	asker       string             // ip:port
}

const (
	kindEcho, kindEchoAnswer = 3, 4
	echoHead                 = 2 + 3*8
	// maxEchoes limits the answers that wait to be sent.
	maxEchoes = 256
	// echoLasts is the longest round trip of an echo that still says that the member answers.
	echoLasts = 3 * time.Second
)

func (m echo) appendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, messageVersion, m.kind), uint64(m.member))
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.incarnation))
	return append(binary.BigEndian.AppendUint64(dst, uint64(m.sent)), m.asker...)
}

func parseEcho(b []byte) (echo, bool) {
	if len(b) < echoHead || b[0] != messageVersion || b[1] != kindEcho && b[1] != kindEchoAnswer {
		return echo{}, false
	}
	m := echo{
		kind: b[1], member: object.NodeID(binary.BigEndian.Uint64(b[2:])), incarnation: object.Incarnation(binary.BigEndian.Uint64(b[10:])),
		sent: int64(binary.BigEndian.Uint64(b[18:])), asker: string(b[echoHead:]),
	}
	_, err := netip.ParseAddrPort(m.asker) // a name would need a lookup, which a delegate must not wait for
	return m, err == nil
}

// sendEcho asks the member at an address for an answer.
func (g *Gossip) sendEcho(id object.NodeID, addr string) {
	g.post(addr, echo{kind: kindEcho, member: id, sent: time.Now().UnixNano(), asker: g.addr})
}

func (g *Gossip) post(addr string, m echo) {
	_ = g.ml.SendToAddress(memberlist.Address{Addr: addr}, m.appendTo(nil)) // the asker repeats it
}

// receiveEcho is called by the delegate.
func (g *Gossip) receiveEcho(m echo) {
	rtt := time.Since(time.Unix(0, m.sent))
	switch {
	case m.kind == kindEcho:
		if m.member == g.id && m.asker != g.addr {
			m.kind, m.incarnation = kindEchoAnswer, g.incarnation
			select {
			case g.echoes <- m:
			default:
			}
		}
	case rtt < 0 || rtt > echoLasts:
	case m.member == g.id:
		g.twin.Store(true)
	default:
		g.change(func(now time.Time) bool { return g.table.answered(now, m.member, m.incarnation, rtt) })
	}
}
