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
	"github.com/rondokv/rondo/server/topology"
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

	topologyOnce sync.Once
	ring         topology.Source

	configuring sync.Mutex // held during CONFIG SET
}

// observe records a command for SLOWLOG and LATENCY if it took long. It is cheap for all other commands, so callers need not
// check the time first.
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

// observeQueue reports the commands of an EXEC to SLOWLOG and LATENCY, as observeSlow does for a chunk, since only their total
// time is known. As in Redis EXEC itself is not logged.
func (s *session) observeQueue(queue []queued, took int64) {
	limit := s.srv.observeFrom.Load()
	if limit < 0 || took < limit || len(queue) == 0 {
		return
	}
	each := took / int64(len(queue))
	longest := queue[0]
	for _, q := range queue {
		if each >= limit {
			s.observe(q.e.cmd, q.args, time.Duration(each))
		} else if len(q.args) > len(longest.args) {
			longest = q
		}
	}
	if each < limit {
		s.observe(longest.e.cmd, longest.args, time.Duration(took))
	}
}
