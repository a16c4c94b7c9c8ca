package member

import (
	"slices"

	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// RingOf returns the ring in a node's store; nil if there is none. It may be called while the node serves.
func RingOf(store Store) (*founding.Document, error) {
	d, _, err := loadRing(store)
	return d, err
}

// Restore makes the store of a restored node, self, one of the ring d. The node's own addresses may be those of the machine that it had, and
// are dropped. The other members are looked for at their addresses in d, unless these are stale: a renamed ring is to run beside the ring
// that the backup is of, whose nodes still have those addresses.
func Restore(store Store, d *founding.Document, self object.NodeID, stale bool) error {
	next, inner := *d, *d.Document
	inner.Members = slices.Clone(d.Members)
	for i := range inner.Members {
		if m := &inner.Members[i]; m.ID == ring.NodeID(self) {
			m.Client, m.Forward, m.Peer, m.Gossip = "", "", "", ""
		} else if stale {
			m.Peer, m.Gossip = "", "" // clients need some address for a member, even while it is shown as failed
		}
	}
	next.Document = &inner
	if err := store.SaveState(addressState, nil); err != nil {
		return err
	}
	return saveRing(store, &next)
}
