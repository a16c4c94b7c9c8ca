package member

import "github.com/rondokv/rondo/engine/object"

// AllReadPages reports whether every member of the ring is known to read strings that are stored as pages.
func (m *Membership) AllReadPages() bool {
	view, links := m.View(), m.Links()
	if view == nil {
		return false
	}
	for i := range view.Document.Members {
		if id := object.NodeID(view.Document.Members[i].ID); id != m.self && (links == nil || !links.ReadsPages(id)) {
			return false
		}
	}
	return true
}

// KnowRegisters reports whether no member of the ring is known to be of a version without registers. A member that has been down since this
// node started counts as new, or LINEAR would stop with each restart. An older member cannot vote, so that is safe.
func (m *Membership) KnowRegisters() bool {
	view, links := m.View(), m.Links()
	if view == nil || links == nil {
		return true
	}
	for i := range view.Document.Members {
		if links.LacksRegisters(object.NodeID(view.Document.Members[i].ID)) {
			return false
		}
	}
	return true
}
