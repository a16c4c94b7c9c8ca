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
