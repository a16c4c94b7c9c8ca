package server

import (
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/monitor"
)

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

// showScript sends a script and the commands that it ran to the monitors, with no other line in between. r may be nil.
func (s *session) showScript(args [][]byte, r *command.Report) {
	s.srv.monitors.ShowScript(monitor.Source{Addr: s.addr, Socket: s.conn.SocketPath(), DB: s.db}, args, r)
}
