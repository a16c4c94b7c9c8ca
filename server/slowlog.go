package server

import (
	"cmp"
	"math"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/monitor"
	"github.com/rondokv/rondo/server/stats"
)

// observe records a command for SLOWLOG and LATENCY if it took long.
func (s *session) observe(q slowCommand, took time.Duration) {
	c, threshold := q.e.cmd, s.srv.live.Load().LatencyThreshold
	if threshold > 0 && took >= threshold {
		event := stats.EventCommand
		if c.Is(resp.Fast) {
			event = stats.EventFastCommand
		}
		s.srv.latency.Add(event, time.Now(), took)
	}
	if s.srv.slowlog.Slow(took) && !c.Is(resp.SkipSlowlog) {
		e := stats.SlowEntry{
			When: time.Now(), Duration: took, Addr: s.addr, Name: s.attrs.clientName(), User: s.login.Name(), DB: q.db, Partitions: q.partitions,
		}
		s.srv.slowlog.Add(e, monitor.Redact(c, q.args))
	}
}

// slowCommand is a command that may have been slow.
type slowCommand struct {
	queued
	partitions int // of its spanning transaction; 0 if it had none
	db         uint8
}

// observeSlow reports commands that ran together to SLOWLOG and LATENCY. Only their total time is known. If the average command
// exceeded the limit, it reports all of them. Otherwise it reports the one that was probably slow: the one with the most partitions, and
// among those with the most arguments.
func (s *session) observeSlow(cmds []slowCommand, took int64) {
	var longest slowCommand
	for _, q := range cmds {
		switch each := took / int64(len(cmds)); {
		case q.e == nil: // refused or queued
		case s.srv.slow(each):
			s.observe(q, time.Duration(each))
		case cmp.Or(q.partitions-longest.partitions, len(q.args)-len(longest.args)) > 0:
			longest = q
		}
	}
	if longest.e != nil {
		s.observe(longest, time.Duration(took))
	}
}

// slow reports whether a duration in ns is long enough for SLOWLOG or LATENCY.
func (s *Server) slow(took int64) bool {
	limit := s.observeFrom.Load()
	return limit >= 0 && took >= limit
}

func slowlogGet(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if len(args) > 3 {
		return resp.SubcommandSyntax(args[0], args[1]).Value()
	}
	n, ok := slowlogCount(args)
	if !ok {
		return resp.ErrCountMinusOne.Value()
	}
	var rows []resp.Value
	for _, e := range s.srv.slowlog.Newest(n) {
		rows = append(rows, e.Reply())
	}
	return resp.Array(rows...)
}

// slowlogCount reads the count of SLOWLOG GET.
func slowlogCount(args [][]byte) (int, bool) {
	if len(args) < 3 {
		return 10, true
	}
	n, ok := resp.ParseInt(args[2])
	if !ok || n < -1 {
		return 0, false
	}
	return int(min(n, math.MaxInt32)), true // more than the log ever keeps
}

func slowlogLen(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(int64(s.srv.slowlog.Len()))
}

func slowlogReset(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	s.srv.slowlog.Reset()
	return resp.OK()
}

func latencyLatest(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return s.srv.latency.Latest()
}

func latencyHistory(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.srv.latency.History(string(args[2]))
}

func latencyReset(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return resp.Int(int64(s.srv.latency.Reset(args[2:])))
}

func latencyGraph(s *session, _ *resp.Command, args [][]byte) resp.Value {
	graph, ok := s.srv.latency.Graph(string(args[2]), time.Now())
	if !ok {
		return resp.Errf("ERR No samples available for event '%s'", args[2])
	}
	return resp.Verbatim(graph)
}

func latencyDoctor(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Verbatim(s.srv.latency.Report(s.srv.live.Load().LatencyThreshold, time.Now()))
}

// latencyHistogram is LATENCY HISTOGRAM. It shows the named commands that were called, or all if none is named. The name of a
// container stands for all its subcommands.
func latencyHistogram(s *session, _ *resp.Command, args [][]byte) resp.Value {
	var f resp.Fields
	add := func(e *entry) {
		if h := e.stats.Latency.Snapshot(); h.Total > 0 {
			f.Add(e.cmd.Name, h.Reply())
		}
	}
	if len(args) == 2 {
		for _, e := range s.srv.table.all {
			add(e)
		}
	}
	for _, name := range args[2:] {
		if e := s.srv.table.named[resp.Lower(name)]; e != nil {
			add(e)
			for _, sub := range e.subs {
				add(sub)
			}
		}
	}
	return resp.Map(f...)
}
