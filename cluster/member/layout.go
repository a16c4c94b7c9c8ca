package member

import (
	"slices"

	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/datatype/object"
)

// Layout is what clients are told of the ring.
type Layout struct {
	Self   object.NodeID
	View   *RingView
	Places []Place // of the document's members, in its order
	// Disputed are databases whose keys another member that is heard looks for in other slots.
	Disputed object.OneSlotDBs
}

// Place is where clients find a member.
type Place struct {
	Node         object.NodeID
	Client, Peer string // host:port
	Replica      string // host:port of its cluster replica port; empty: none, or not known
	Failed       bool   // clients are not sent there
	Sickness     sickness.State
	CutOff       bool // see gossip.Member

	differs string // a setting of the slot map that has another value than at this node; empty: none
}

// layout combines the ring with a view of gossip into what clients are told.
func (m *Membership) layout(v gossip.View) *Layout {
	l := &Layout{Self: m.self, View: m.view.Load()}
	l.Places = make([]Place, 0, len(l.View.Document.Members))
	m.doubted = m.refused(l.View)
	for i := range l.View.Document.Members {
		a := m.AddressesOf(&l.View.Document.Members[i], v)
		g, ok := v.Get(a.ID)
		differs := ""
		if ok && g.Up() {
			differs = differingSetting(&g.Meta, &m.meta)
			l.Disputed |= g.OneSlot ^ m.meta.OneSlot
		}
		l.Places = append(l.Places, Place{
			Node: a.ID, Client: a.Client, Peer: a.Peer, Replica: g.Replica,
			Failed: !m.Alive(a.ID) || m.doubted[a.ID], Sickness: m.gossip.Sickness(a.ID), CutOff: g.CutOff, differs: differs,
		})
	}
	return l
}

// differingSetting returns the first setting of the slot map in which two nodes differ, or "".
func differingSetting(a, b *gossip.Meta) string {
	switch {
	case a.NoClusterCommands != b.NoClusterCommands:
		return "cluster.commands"
	case (a.Replica == "") != (b.Replica == ""):
		return "cluster.list-replicas"
	}
	return ""
}

// retell tells clients, if anything has changed for them.
func (m *Membership) retell(v gossip.View) {
	l, old := m.layout(v), m.told.Load()
	if old != nil && l.View.Document.Epoch == old.View.Document.Epoch && l.Disputed == old.Disputed && slices.Equal(l.Places, old.Places) {
		return
	}
	if err := m.tell(l); err != nil {
		m.log.Error("clients are told an old topology", "error", err)
	}
}

func (m *Membership) tell(l *Layout) error {
	if err := m.o.Tell(*l); err != nil {
		return err
	}
	old := m.told.Swap(l)
	if l.Disputed != 0 && (old == nil || old.Disputed != l.Disputed) {
		m.log.Error("the setting databases.one-slot is not the same at all nodes: databases in which they differ are refused until it is")
	}
	for _, p := range l.Places {
		if p.differs == "" {
			continue
		}
		logged := old != nil && slices.ContainsFunc(old.Places, func(was Place) bool { return was.Node == p.Node && was.differs == p.differs })
		if !logged {
			m.log.Warn("a member has another value of a setting, so cluster clients can fail or count keys twice: give all nodes the same value",
				"setting", p.differs, "node", m.o.ClientID(p.Node), "client", p.Client)
		}
	}
	return nil
}

// refused returns live members that clients are not sent to because their clocks are refused, so that they could serve nothing.
// If that is half of the live nodes or more, this node's own clock is the wrong one, and refused returns none.
func (m *Membership) refused(c *RingView) map[object.NodeID]bool {
	core := m.core.Load()
	if core == nil {
		return nil
	}
	return misdated(c.Document, m.self, m.Alive, core.Doubted)
}

func misdated(d *ring.Document, self object.NodeID, alive, doubted func(object.NodeID) bool) map[object.NodeID]bool {
	found, all := map[object.NodeID]bool{}, 1
	for i := range d.Members {
		id := object.NodeID(d.Members[i].ID)
		if id == self || !alive(id) {
			continue
		}
		all++
		if doubted(id) {
			found[id] = true
		}
	}
	if 2*len(found) >= all {
		return nil
	}
	return found
}
