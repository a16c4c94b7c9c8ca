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

// Restore makes the store of a restored node, self, one of the ring d. The node's own addresses are those of the machine that it had, and
// are dropped. The other members are looked for where they were, unless the ring was renamed: then it is to run beside the ring
// that the backup is of, whose nodes still have those addresses.
func Restore(store Store, d *founding.Document, self object.NodeID, renamed bool) error {
	next, inner := *d, *d.Document
	inner.Members = slices.Clone(d.Members)
	for i := range inner.Members {
		if m := &inner.Members[i]; m.ID == ring.NodeID(self) {
			m.Client, m.Forward, m.Peer, m.Gossip = "", "", "", ""
		} else if renamed {
			m.Peer, m.Gossip = "", "" // clients need some address for a member, even while it is shown as failed
		}
	}
	next.Document = &inner
	if err := store.SaveState(addressState, nil); err != nil {
		return err
	}
	return saveRing(store, &next)
}
