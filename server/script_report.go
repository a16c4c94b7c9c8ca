package server

import (
	"sync/atomic"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/monitor"
	"github.com/rondokv/rondo/server/stats"
)

// The client's node counts and shows the commands of a script once the script is done, wherever and however often it was evaluated.

// countCalls adds the commands of a script to the statistics. They have no time of their own, since the script counts it. r may be nil.
func (s *session) countCalls(r *command.Report) {
	if r == nil {
		return
	}
	srv := s.srv
	for _, d := range r.Denied {
		s.noteDenial("lua", d)
	}
	var calls int64
	for _, c := range r.Commands {
		if e := srv.table.named[c.Name]; e != nil {
			e.stats.Calls.Add(c.Calls)
			addAny(&e.stats.Failed, c.Failed)
			addAny(&e.stats.Rejected, c.Rejected)
		}
		calls += c.Calls
	}
	addAny(&srv.totals.Commands, calls)
	addAny(&srv.totals.Hits, r.Hits)
	addAny(&srv.totals.Misses, r.Misses)
	for _, e := range r.Errors {
		if e.Count > 0 {
			srv.totals.Errors.Add(e.Count)
			srv.totals.ErrorsByCode.AddCode(stats.ErrorCode(e.Code+" "), e.Count)
		}
	}
}

// addAny adds to a counter that all cores share, unless n is 0.
func addAny(counter *atomic.Int64, n int64) {
	if n != 0 {
		counter.Add(n)
	}
}

// showScript sends a script and the commands that it ran to the monitors, with no other line in between. r may be nil.
func (s *session) showScript(args [][]byte, r *command.Report) {
	s.srv.monitors.ShowScript(monitor.Source{Addr: s.addr, Socket: s.conn.SocketPath(), DB: s.db}, args, r)
}
