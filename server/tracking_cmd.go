package server

import (
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/internal/tracking"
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
	s.out.box.Hold() // the rest of the batch must be answered before its keys are invalidated
	return resp.OK()
}

// stopTracking turns CLIENT TRACKING off, if it is on.
func (s *session) stopTracking() {
	s.exec.Tracking.Disable()
	s.exec.Tracking = nil
	s.shownTracking.Store(nil)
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
