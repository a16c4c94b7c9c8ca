package server

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/stats"
)

// adminState is what the administrative commands keep for the whole server. Its zero value is ready to use.
type adminState struct {
	latency stats.LatencyMonitor
	errors  stats.Errors
	rates   stats.Rates
	ttls    ttlMeans
	peak    atomic.Int64 // highest memory use so far, in bytes
	startup atomic.Int64
	reset   atomic.Pointer[runTotals] // the counts at the last CONFIG RESETSTAT; nil before the first

	configuring sync.Mutex // held during CONFIG SET
}

// observe records a command for SLOWLOG and LATENCY if it took long.
func (s *session) observe(c *resp.Command, args [][]byte, took time.Duration) {
	threshold := s.srv.live.Load().LatencyThreshold
	if threshold > 0 && took >= threshold {
		event := stats.EventCommand
		if c.Is(resp.Fast) {
			event = stats.EventFastCommand
		}
		s.srv.admin.latency.Add(event, time.Now(), took)
	}
	if s.srv.slowlog.Slow(took) && !c.Is(resp.SkipSlowlog) {
		e := stats.SlowEntry{When: time.Now(), Duration: took, Addr: s.addr, Name: s.attrs.clientName()}
		s.srv.slowlog.Add(e, redactArgs(c, args))
	}
}

// runID returns 40 hex digits that identify this run of the server. No other run has them, since every start has a new
// incarnation.
func (s *Server) runID() string {
	id, inc := s.node.Identity()
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], uint64(id))
	binary.BigEndian.PutUint64(b[8:], uint64(inc))
	sum := sha256.Sum256(append([]byte("rondo run "), b[:]...))
	return hex.EncodeToString(sum[:20])
}

// observeSlow reports commands that ran together to SLOWLOG and LATENCY. Only their total time is known. If the average command
// exceeded the limit, it reports all of them, otherwise only the one with the most arguments, which was probably the slow one.
func (s *session) observeSlow(cmds []queued, took int64) {
	var longest queued
	for _, q := range cmds {
		switch each := took / int64(len(cmds)); {
		case q.e == nil: // refused or queued
		case s.srv.slow(each):
			s.observe(q.e.cmd, q.args, time.Duration(each))
		case len(q.args) > len(longest.args):
			longest = q
		}
	}
	if longest.e != nil {
		s.observe(longest.e.cmd, longest.args, time.Duration(took))
	}
}

// slow reports whether a duration in ns is long enough for SLOWLOG or LATENCY.
func (s *Server) slow(took int64) bool {
	limit := s.observeFrom.Load()
	return limit >= 0 && took >= limit
}
