package server

import "github.com/rondokv/rondo/resp"

// monitorCommand is MONITOR. After its reply the connection gets every command that the server runs, except those for
// administration. They are queued from now on, and startMonitor sends them after the batch was answered.
func monitorCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if s.feed == nil {
		s.feed = s.srv.monitors.subscribe(s.id)
	}
	return resp.OK()
}

// startMonitor begins to send the feed if MONITOR was answered. It is called after every batch, once all replies are written.
func (s *session) startMonitor() {
	feed := s.feed
	if feed == nil || feed.started {
		return
	}
	feed.started = true
	s.srv.loops.Go(func() {
		// The end of the session stops the feed. A feed that was too slow ends the session.
		if err := feed.run(s.out.push); err != nil || feed.slow.Load() {
			s.kill()
		}
	})
}

// stopMonitor ends the feed of MONITOR, if there is one, for RESET and at the end of the connection. After it returns no line is
// written, since the client would take it for the reply to its next command.
func (s *session) stopMonitor() {
	if s.feed != nil {
		s.srv.monitors.unsubscribe(s.id)
		s.feed.settle()
		s.feed = nil
	}
}
