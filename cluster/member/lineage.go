package member

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// lineage returns what gossip announces of a cluster id; 0 for none. A recovered ring has a new lineage.
func lineage(cluster string) uint64 {
	id, err := founding.ParseClusterID(cluster)
	if err != nil {
		return 0
	}
	return lineageOf(id)
}

func lineageOf(id founding.ClusterID) uint64 { return max(binary.BigEndian.Uint64(id[:8]), 1) }

// ErrServes is the reason to stop a restored node that hears the ring its backup is of: clients would be split between the two, and what
// was deleted since the backup would be seen again.
var ErrServes = errors.New("a ring that is restored from a backup cannot run beside the one that the backup is of")

// outlived reports whether g is of the ring that this one was restored from.
func (m *Membership) outlived(g *gossip.Member) bool {
	return m.doc != nil && m.doc.Restored && g.Lineage == lineageOf(m.doc.Former) && g.Up() && !g.Waiting
}

// foreign reports whether a node is of another cluster, or of this one before it was recovered. A node that waits for admission
// is of the cluster that it was sent to, or of none until it knows that cluster.
func (c *RingView) foreign(g *gossip.Member) bool {
	return g.Lineage != 0 && g.Lineage != c.lineage
}

// refuse logs a node that gossips with this one but is not talked to, and what to do about it. REQUIRES: m.mu is held.
func (m *Membership) refuse(c *RingView, g *gossip.Member) {
	if m.outlived(g) {
		m.o.End(&Stop{fmt.Errorf("%w, and node %s (gossip %s) of that one is alive. To replace a lost member, empty this node's data directory, and start it with --join %[3]s "+
			"--replace <that member>. To go back to the backup, stop all nodes and restore them all. To try a backup beside the ring, give "+
			"rondo restore another cluster.name and --rename", ErrServes, HexID(g.ID), g.Gossip)})
		return
	}
	why := "it is no member of the ring any more, or never was one: to let it join, empty its --dir and start it with --join"
	if d := founding.NewDocument(c.Document).ConfigHash().Difference(founding.ConfigHash(g.RingHash)); d != "" {
		why = "it is of another ring: it has " + d
	} else if c.foreign(g) {
		why = "it is of another cluster, with the same cluster.name"
		if m.doc != nil && m.doc.Former != (founding.ClusterID{}) {
			why = "it was left behind when the ring was recovered (rondo admin ring recover), and what only it has is not in the ring: " +
				"empty its --dir and start it with --join"
		}
	}
	m.log.Warn("a node is refused", "node", m.o.ClientID(g.ID), "id", HexID(g.ID), "gossip", g.Gossip, "reason", why)
}

// leftBehind reports whether a member of the ring is still in the former lineage and was given up by the recovery.
func (c *RingView) leftBehind(g *gossip.Member) bool {
	return c.foreign(g) && c.Member(g.ID) != nil && !c.Document.Stays(ring.NodeID(g.ID))
}

// removed reports whether a former member does not know yet that it was removed. It gets a link, so that it learns of it.
func (c *RingView) removed(g *gossip.Member) bool {
	return c != nil && !g.Waiting && g.Epoch > 0 && g.Epoch < uint64(c.Document.Epoch) && !c.foreign(g)
}

// lagsBehind reports whether a node has a later ring of this cluster. It may have joined while this node was down.
func (c *RingView) lagsBehind(g *gossip.Member) bool {
	return g.Lineage == c.lineage && g.Epoch > uint64(c.Document.Epoch)
}

// peerOf converts a member for the links.
func (c *RingView) peerOf(a Addresses) peer.Peer {
	return peer.Peer{ID: a.ID, Addr: a.Peer, Former: c.Document.Stays(ring.NodeID(a.ID))}
}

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
