package server

import (
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/topology"
)

// turn sets the connection's mode. Connections to the cluster port are in cluster mode, with two exceptions: on a node that is
// alone, since it has all keys, and after the client has selected another database than 0, since no cluster client does that.
func (s *session) turn() {
	s.mode = s.port
	if s.plain || s.ring.Standalone() {
		s.mode = plainMode
	}
}

// redirect counts and returns the MOVED for a key of this slot; empty: this node serves it. If mayNudge is set, a client with an old
// map may get a MOVED although this node could serve the key.
func (s *session) redirect(slot object.Slot, mayNudge bool) resp.Error {
	if s.mode != clusterMode {
		return ""
	}
	t := s.ring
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
	if to < 0 || !s.nudge.take(t.Version, s.pipe.since, primary, s.single) {
		return ""
	}
	s.srv.totals.Moved.Add(1)
	s.srv.totals.Nudges.Add(1)
	return t.MovedTo(slot, to)
}

// moved answers a step with MOVED if another node is to run it.
func (s *session) moved(t *step, slot object.Slot) bool {
	to := s.redirect(slot, true)
	if to == "" {
		return false
	}
	s.redirected(t, to)
	return true
}

// redirected answers a step with MOVED. The command does not run.
func (s *session) redirected(t *step, to resp.Error) {
	t.e.stats.Rejected.Add(1)
	t.e, t.reply = nil, to.Value()
}

// placesFirst handles a command with wrong arguments. Like a Redis Cluster it checks the slots of the keys first.
func (s *session) placesFirst(t *step) {
	if slot, keyed, one := s.argsSlot(t.e, t.args); one && keyed {
		if to := s.redirect(slot, false); to != "" {
			s.redirected(t, to)
		}
	}
}

// disputed returns the error for an operation on keys of a disputed database; empty: there is none.
func disputed(t *topology.Topology, op command.Op) resp.Error {
	if t.Disputed == 0 || op == nil {
		return ""
	}
	for _, key := range op.Reads().Keys {
		if t.Disputed.Has(key.DB) {
			return resp.Disputed(key.DB)
		}
	}
	return ""
}
