package member

import (
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Send implements cluster.Links.
func (m *Membership) Send(to object.NodeID, msg wire.Message) bool {
	links := m.links.Load()
	return links != nil && !m.guard.rolledBack.Load() && links.Send(to, msg)
}

// Crowded implements cluster.Links.
func (m *Membership) Crowded(to object.NodeID) bool {
	links := m.links.Load()
	return links != nil && links.Crowded(to)
}

// Distance is cluster.Options.Distance.
func (m *Membership) Distance(to object.NodeID) time.Duration {
	if links := m.links.Load(); links != nil {
		return links.Distance(to)
	}
	return 0
}

// Silent implements cluster.Peers.
func (m *Membership) Silent(id object.NodeID) bool {
	links := m.links.Load()
	return links != nil && links.Silent(id)
}

// TakesLong implements cluster.Links.
func (m *Membership) TakesLong(to object.NodeID, size int, within time.Duration) bool {
	links := m.links.Load()
	return links == nil || links.TakesLong(to, size, within)
}

// Receive implements peer.Handler.
func (m *Membership) Receive(from object.NodeID, ms []wire.Message, detach func()) {
	if core := m.core.Load(); core != nil {
		core.Inbox().Receive(from, ms, detach)
		return
	}
	var requests []wire.Message
	for _, msg := range ms {
		if r, ok := msg.(*wire.Ring); ok {
			m.keeper.Receive(from, r)
		} else if _, aboutKeys := wire.SlotOf(msg); aboutKeys {
			requests = append(requests, msg)
		}
	}
	m.entry.Receive(ms)
	if len(requests) > 0 && !m.early.keep(from, requests, time.Now()) {
		m.core.Load().Receive(from, requests)
	}
}

// progress implements peer.Options.Progress.
func (m *Membership) progress(from object.NodeID) uint64 {
	if core := m.core.Load(); core != nil {
		return core.Inbox().Progress(from)
	}
	return 0
}

// Linked implements cluster.Links: it reports whether the link to a node works.
func (m *Membership) Linked(id object.NodeID) bool {
	up := (*m.linked.Load())[id]
	return up != nil && up.Load()
}

// Alive reports whether operations may count on a member. Gossip can hear of a restarted node before there is a link to it, and
// messages sent in between would be lost. So both must agree.
func (m *Membership) Alive(id object.NodeID) bool { return m.Linked(id) && m.gossip.Alive(id) }

// Peer implements cluster.Peers.
func (m *Membership) Peer(id object.NodeID) local.Peer {
	p := local.Peer{CutOff: m.gossip.CutOff(id), Sickness: m.gossip.Sickness(id)}
	if m.Linked(id) {
		p.Alive, p.HeldDown = m.gossip.Alive(id), m.gossip.HeldDown(id)
	}
	return p
}

// AnnounceSickness implements cluster.Peers.
func (m *Membership) AnnounceSickness(s sickness.State) { m.gossip.AnnounceSickness(s) }

// Up implements peer.Handler.
func (m *Membership) Up(id object.NodeID) {
	if up := (*m.linked.Load())[id]; up != nil {
		up.Store(true)
	}
	m.gossip.ReportLink(id, true)
	if core := m.core.Load(); core != nil && m.Alive(id) {
		core.PeerUp(id)
	}
	wake(m.poke)
}

// Down implements peer.Handler. Alive returns false before the core is told.
func (m *Membership) Down(id object.NodeID) {
	m.gossip.ReportLink(id, false) // first: it ends another member's hold-down at the same instant
	if up := (*m.linked.Load())[id]; up != nil {
		up.Store(false)
	}
	m.entry.PeerDown(id)
	if core := m.core.Load(); core != nil {
		core.PeerDown(id)
	}
	wake(m.poke)
}
