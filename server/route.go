package server

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// turn sets the connection's mode. Connections to the cluster port are in cluster mode, with two exceptions: on a node that is
// alone, since it has all keys, and after the client has selected another database than 0, since no cluster client does that.
func (s *session) turn() {
	s.mode = s.port
	if s.plain || s.exec.Topology.Standalone() {
		s.mode = plainMode
	}
}

// redirect counts and returns the MOVED for a key of this slot; empty: this node serves it. If mayNudge is set, a client with an old
// map may get a MOVED although this node could serve the key.
func (s *session) redirect(slot object.Slot, mayNudge bool) resp.Error {
	if s.mode != clusterMode {
		return ""
	}
	t := s.exec.RedirectMap()
	p := t.Place(slot)
	switch {
	case !p.Local && p.Primary != t.SelfIndex:
		s.srv.totals.Moved.Add(1)
		return t.MovedTo(slot, p.Primary)
	case !p.Local || !mayNudge || s.readOnly || s.tx.open || len(s.tx.watched) > 0:
		return ""
	}
	to, primary := p.Primary, p.Primary == t.SelfIndex
	if primary {
		to = p.Other
	}
	if to < 0 || !s.nudge.take(t.Version, s.exec.Since, primary, s.single) {
		return ""
	}
	s.srv.totals.Moved.Add(1)
	s.srv.totals.Nudges.Add(1)
	return t.MovedTo(slot, to)
}

// redirect answers a step with MOVED, so that its command does not run. It does nothing if moved is empty.
func (t *step) redirect(moved resp.Error) {
	if moved != "" {
		t.e.stats.Rejected.Add(1)
		t.e, t.Reply = nil, moved.Value()
	}
}
