package server

import (
	"cmp"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/internal/monitor"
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
		e := stats.SlowEntry{When: time.Now(), Duration: took, Addr: s.addr, Name: s.attrs.clientName(), DB: q.db, Partitions: q.partitions}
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
