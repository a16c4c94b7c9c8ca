package peer

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// KeepsReceipts reports whether a peer, when it was last connected, honoured the limits of forwarded writes and kept their receipts.
func (l *Links) KeepsReceipts(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	return k != nil && k.able.Load()&uint32(ableReceipts) != 0
}

// withoutReceipt returns m as a peer can read it that knows neither limits nor receipts.
func withoutReceipt(m wire.Message) wire.Message {
	switch m := m.(type) {
	case *wire.Forward:
		if m.Limit != 0 || m.Origin != (wire.Origin{}) {
			older := *m
			older.Limit, older.Origin = 0, wire.Origin{}
			return &older
		}
	case *wire.Write:
		if m.Receipt != nil {
			older := *m
			older.Receipt = nil
			return &older
		}
	}
	return m
}
