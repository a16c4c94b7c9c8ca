package gossip

import (
	"encoding/binary"
	"net/netip"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/datatype/object"
)

// Missing says that a cluster expects one of its members at the receiver's address. Like every packet, it is read only by a node with the
// same cluster name and key.
//
//	version u8 = 1 | kind u8 = 2 | member u64 | the sender's gossip address
type Missing struct {
	Member object.NodeID
	Sender string // ip:port
}

const (
	kindMissing = 2
	missingHead = 2 + 8
)

// ReportMissing sends one packet to the last known gossip address of a member, in case another node runs there now. The packet may be lost.
// A name gets no packet, because the call would wait for its lookup.
func (g *Gossip) ReportMissing(member object.NodeID, addr string) {
	if _, err := netip.ParseAddrPort(addr); err != nil {
		return
	}
	packet := binary.BigEndian.AppendUint64([]byte{messageVersion, kindMissing}, uint64(member))
	_ = g.ml.SendToAddress(memberlist.Address{Addr: addr}, append(packet, g.addr...)) // the caller repeats it
}

// Missed returns the last report that another node is expected at this node's address; nil if there was none.
func (g *Gossip) Missed() *Missing { return g.missed.Load() }

func parseMissing(b []byte) (Missing, bool) {
	if len(b) < missingHead || b[0] != messageVersion || b[1] != kindMissing {
		return Missing{}, false
	}
	m := Missing{object.NodeID(binary.BigEndian.Uint64(b[2:])), string(b[missingHead:])}
	_, _, err := splitAddress(m.Sender)
	return m, err == nil
}
