package server

import "github.com/rondokv/rondo/resp"

// monitorCommand is MONITOR. After its reply the connection gets every command that the server runs, except those for
// administration. They are queued from now on, and Serve starts the feed after the batch was answered.
func monitorCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if s.feed == nil {
		s.feed = s.srv.monitors.Subscribe(s.id, &s.buffers)
	}
	return resp.OK()
}

// stopMonitor ends the feed of MONITOR, if there is one, for RESET and at the end of the connection. After it returns no line is
// written, since the client would take it for the reply to its next command.
func (s *session) stopMonitor() {
	if s.feed != nil {
		s.srv.monitors.Unsubscribe(s.id)
		s.feed.Wait()
		s.feed = nil
	}
}
