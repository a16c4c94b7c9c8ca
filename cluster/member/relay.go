package member

import (
	"context"
	"log/slog"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
)

// refresh updates links, clients, core and keeper to the newest view of gossip.
func (m *Membership) refresh() {
	for _, s := range m.links.Load().Stats() {
		m.gossip.ReportLife(s.ID, s.Incarnation)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.aimLocked()
	v := m.gossip.View()
	m.relink(v)
	if c := m.view.Load(); c != nil {
		m.relay(c, v)
	}
	m.last = v
	m.inform(v)
}

// relink links to the peers that a view and the ring name.
func (m *Membership) relink(v gossip.View) {
	peers := m.peers(v)
	m.link(peers)
	m.links.Load().SetPeers(peers)
}

// relay tells clients and the core what has changed.
func (m *Membership) relay(c *RingView, v gossip.View) {
	m.retell(v)
	core := m.core.Load()
	for _, change := range v.Since(m.last) {
		g := &change.Member
		if g.ID == m.self || c.Member(g.ID) == nil || core == nil {
			m.stranger(c, change)
			continue
		}
		if change.Kind == gossip.Updated && c.leftBehind(g) {
			m.refuse(c, g)
		}
		switch change.Kind {
		case gossip.Down:
			m.log.Log(context.Background(), m.downLevel(c, g), "node down", "node", m.o.ClientID(g.ID), "client", g.Client, "state", g.State, "doubt", g.Doubt)
			// A node that is leaving still answers earlier requests. Its link reports when that is over.
			if g.State != gossip.Left || !m.Linked(g.ID) {
				core.PeerDown(g.ID)
			}
		case gossip.Up:
			m.log.Info("node up", "node", m.o.ClientID(g.ID), "client", g.Client)
			if m.Alive(g.ID) {
				core.PeerUp(g.ID)
			}
		case gossip.Updated:
		}
	}
}

// downLevel returns the level at which the loss of a member is logged. The end of a leave is no fault, neither at the other members
// nor at the node that has left.
func (m *Membership) downLevel(c *RingView, g *gossip.Member) slog.Level {
	if m.Gone() || c.Document.Departs(c.Member(g.ID)) && g.State == gossip.Left {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// inform gives the keeper what gossip shows.
func (m *Membership) inform(v gossip.View) {
	c := m.view.Load()
	alive := make(map[ring.NodeID]bool, v.Len())
	view := epoch.View{
		Alive:   func(id ring.NodeID) bool { return alive[id] },
		Address: func(x *ring.Member) string { return m.AddressesOf(x, v).Client },
		Growth:  m.growth,
	}
	for g := range v.All() {
		if g.Up() && g.DiskFull {
			view.Full = append(view.Full, ring.NodeID(g.ID))
		}
		if g.ID == m.self {
			continue
		}
		if m.Alive(g.ID) {
			alive[ring.NodeID(g.ID)] = true
			switch old, err := m.Predecessor(g); {
			case !g.Waiting || c.Member(g.ID) != nil || err != nil: // the verdict shows the error
			case old != 0:
				view.Replacements = append(view.Replacements, ring.Change{Kind: ring.Replace, ID: ring.NodeID(old), Member: RingMember(g)})
			default:
				view.Waiting = append(view.Waiting, RingMember(g))
			}
		}
		if !g.Waiting && m.Linked(g.ID) {
			m.keeper.Newer(g.ID, ring.Epoch(g.Epoch))
		}
	}
	m.keeper.View(view)
}

// stranger logs a node that gossips with this one and is no member of its ring. Messages are exchanged with it only if it waits
// for admission.
func (m *Membership) stranger(c *RingView, g gossip.Change) {
	if g.Member.ID == m.self || g.Kind == gossip.Down || c.Member(g.Member.ID) != nil {
		return
	}
	if g.Member.Waiting {
		if g.Kind == gossip.Up {
			m.log.Info("a node waits to be admitted", "gossip", g.Member.Gossip, "node", m.o.ClientID(g.Member.ID))
		}
		return
	}
	// A member that has just left the ring is still up, and stops by itself. If it comes up again, the operator must act.
	stopping := g.Member.Lineage == c.lineage && g.Kind != gossip.Up
	if !stopping && !c.lagsBehind(&g.Member) {
		m.refuse(c, &g.Member)
	}
}
