package member

import (
	"github.com/rondokv/rondo/cluster/gossip"
	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// remember stores the addresses of the members when they have changed.
func (m *Membership) remember() {
	c := m.view.Load()
	if c == nil {
		return
	}
	v, old := m.gossip.View(), *m.met.Load()
	met, changed := map[object.NodeID]Addresses{}, len(old) != len(c.Document.Members)
	list := make([]Addresses, 0, len(c.Document.Members))
	for i := range c.Document.Members {
		a := m.AddressesOf(&c.Document.Members[i], v)
		changed = changed || old[a.ID] != a
		met[a.ID], list = a, append(list, a)
	}
	if !changed {
		return
	}
	if err := saveAddresses(m.store, list); err != nil {
		m.log.Error("addresses of members are not stored", "error", err)
		return
	}
	m.met.Store(&met)
}

// AddressesOf returns a member's addresses: those that it announces, else the last known ones, else those in the document.
func (m *Membership) AddressesOf(d *ring.Member, v gossip.View) Addresses {
	id := object.NodeID(d.ID)
	a, ok := (*m.met.Load())[id]
	if !ok {
		a = Addresses{ID: id, Client: d.Client, Forward: d.Forward, Peer: d.Peer, Gossip: d.Gossip}
	}
	if g, ok := v.Get(id); ok && g.Client != "" && g.Peer != "" {
		a.Client, a.Forward, a.Peer, a.Gossip = g.Client, g.Forward, g.Peer, g.Gossip
		a.Admin, a.Name, a.Version = g.Admin, g.Name, g.Version
	}
	return a
}

// peers returns the nodes to link to: the other members, nodes that wait for admission, and former members that do not know yet
// that they were removed. A node that itself waits for admission links to the members that may admit it. Nodes that a recovery has
// left behind are not included.
func (m *Membership) peers(v gossip.View) []peer.Peer {
	var peers []peer.Peer
	c := m.view.Load()
	if c != nil {
		for i := range c.Document.Members {
			if a := m.AddressesOf(&c.Document.Members[i], v); a.ID != m.self && a.Peer != "" {
				peers = append(peers, c.peerOf(a))
			}
		}
	}
	self, _ := v.Get(m.self)
	for g := range v.All() {
		// A node that is leaving still answers requests until its link ends.
		up := g.Up() || g.State == gossip.Left && m.Linked(g.ID)
		if g.ID == m.self || !up || g.Peer == "" || c.Member(g.ID) != nil {
			continue
		}
		if c.removed(&g) || c != nil && g.Waiting && !c.foreign(&g) || c == nil && mayAdmit(&g, &self) {
			peers = append(peers, peer.Peer{ID: g.ID, Addr: g.Peer})
		}
	}
	return peers
}
