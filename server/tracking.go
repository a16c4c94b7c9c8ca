package server

import (
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/tracking"
)

func clientTracking(s *session, _ *resp.Command, args [][]byte) resp.Value {
	o := tracking.Options{ClusterWide: s.seesWhole()}
	if bad := o.Parse(args[3:], s.srv.sessions.outboxOf); bad != "" {
		return bad.Value()
	}
	switch {
	case resp.EqualFold(args[2], "off"):
		s.stopTracking()
		return resp.OK()
	case !resp.EqualFold(args[2], "on"):
		return resp.ErrSyntax.Value()
	}
	next, bad := s.srv.tracker.Enable(s.exec.Tracking, &s.out.box, o)
	if bad != "" {
		return bad.Value()
	}
	s.exec.Tracking = next
	s.shownTracking.Store(next)
	s.countListening()
	next.Begin(s.pipe.used) // the rest of a transaction may read keys
	return resp.OK()
}

// beginInvalidations sends the invalidations that must precede the replies of a settled chunk. Those of a tracking client stay in its
// outbox, which is held until the replies are written.
func (s *session) beginInvalidations() {
	if s.exec.Tracking != nil {
		s.out.box.Hold()
	}
	s.srv.tracker.Deliver()
}

// beforeReply gives a tracking client the invalidations that need not wait for the reply to a command of the chunk. A subscriber gets them
// after the chunk, in the same write, because a message among them must follow the reply to its SUBSCRIBE or PUBLISH.
func (s *session) beforeReply(command int) {
	s.exec.Tracking.Answered(command - 1)
	s.exec.Tracking.Begin(command)
	if !s.out.box.Subscribed() {
		s.out.emitPushes()
	}
}

// sendAll writes the replies and invalidations so far, and lets further pushes through. Call it before a wait that may be long.
// REQUIRES: no reply that is still to come shows what was read so far.
func (s *session) sendAll() {
	s.out.flush()
	s.exec.Tracking.EndChunk()
	s.out.endBatch()
}

// stopTracking turns CLIENT TRACKING off, if it is on.
func (s *session) stopTracking() {
	s.exec.Tracking.Disable()
	s.exec.Tracking = nil
	s.shownTracking.Store(nil)
	s.countListening()
}

func clientCaching(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.exec.Tracking.Caching(args[2])
}

func clientGetRedir(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(s.exec.Tracking.RedirectID())
}

func clientTrackingInfo(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return s.exec.Tracking.Info()
}
