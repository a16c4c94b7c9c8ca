package server

import (
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/resp"
)

// latencyBuckets is the number of buckets. Each covers a power of two of nanoseconds, up to 2^37, which is over two minutes.
const latencyBuckets = 38

// commandStats counts one command. All connections share the counters, so a batch adds equal commands in a row together. With 16
// commands in a pipeline that costs a few nanoseconds each.
type commandStats struct {
	calls    atomic.Int64
	failed   atomic.Int64 // ran and replied with an error
	rejected atomic.Int64 // refused before it ran
	nanos    atomic.Int64
	waited   atomic.Int64 // sum of the times counted in latency
	// latency counts commands by how long their client waited for them inside the server. Bucket i holds times below 2^i ns. The
	// commands of a pipeline share one time: from the read that brought them until their replies may be written.
	latency [latencyBuckets]atomic.Int64
}

// add counts n calls. Together they took nanos, and the client of each waited for the time wait.
func (c *commandStats) add(n, failed, nanos, wait int64) {
	c.calls.Add(n)
	c.nanos.Add(nanos)
	c.waited.Add(n * wait)
	if failed != 0 {
		c.failed.Add(failed)
	}
	c.latency[latencyBucket(wait)].Add(n)
}

// latencyBucket returns the bucket of a duration in nanoseconds.
func latencyBucket(wait int64) int { return min(bits.Len64(uint64(max(wait, 0))), latencyBuckets-1) }

func (c *commandStats) reset() {
	c.calls.Store(0)
	c.failed.Store(0)
	c.rejected.Store(0)
	c.nanos.Store(0)
	c.waited.Store(0)
	for i := range c.latency {
		c.latency[i].Store(0)
	}
}

// totals are the figures of INFO stats that belong to no single command.
type totals struct {
	connections atomic.Int64 // accepted since the start
	rejected    atomic.Int64 // because of maxclients or protected mode
	commands    atomic.Int64
	hits        atomic.Int64 // reads that found their key
	misses      atomic.Int64
	errors      atomic.Int64 // error replies
	panics      atomic.Int64
	scattered   atomic.Int64 // commands split over several slots
	splitMulti  atomic.Int64 // transactions over several slots
	moved       atomic.Int64 // commands answered with MOVED, including nudges
	nudges      atomic.Int64
	tls         atomic.Int64 // TLS handshakes done
	tlsFailed   atomic.Int64
	deniedAuth  atomic.Int64 // AUTH with a wrong user or password
	deniedRun   atomic.Int64 // commands refused because of the user's rights
	// Connections closed at a limit, by reason.
	cutProtocol atomic.Int64 // violation of the protocol
	cutQuery    atomic.Int64 // unfinished command too long
	cutSlow     atomic.Int64 // unfinished command too slow
	cutOutput   atomic.Int64 // reply over the output limit
	cutUnread   atomic.Int64 // the client did not read its replies
	cutIdle     atomic.Int64
	// Bytes of connections that have ended. Open connections count their own.
	goneIn, goneOut atomic.Int64
}

// reset is CONFIG RESETSTAT.
func (t *totals) reset() {
	for _, c := range []*atomic.Int64{&t.connections, &t.rejected, &t.commands, &t.hits, &t.misses, &t.errors, &t.scattered,
		&t.splitMulti, &t.moved, &t.nudges, &t.tls, &t.tlsFailed, &t.deniedAuth, &t.deniedRun, &t.cutProtocol, &t.cutQuery, &t.cutSlow, &t.cutOutput, &t.cutUnread, &t.cutIdle} {
		c.Store(0)
	}
}

// netBytes returns the bytes received from and sent to all clients since the start.
func (s *Server) netBytes() (in, out int64) {
	in, out = s.totals.goneIn.Load(), s.totals.goneOut.Load()
	s.sessions.each(func(c *session) {
		in += c.wire.bytesIn.Load()
		out += c.wire.bytesOut.Load()
	})
	return in, out
}

// runTotals are counts since the start that CONFIG RESETSTAT cannot reset.
type runTotals struct{ in, out, expired, evicted int64 }

func (s *Server) runTotals() runTotals {
	t := runTotals{expired: s.node.ExpiredKeys(), evicted: s.node.EvictedKeys()}
	t.in, t.out = s.netBytes()
	return t
}

// since returns the difference to earlier counts; nil: those at the start.
func (t runTotals) since(earlier *runTotals) runTotals {
	if earlier == nil {
		return t
	}
	return runTotals{t.in - earlier.in, t.out - earlier.out, t.expired - earlier.expired, t.evicted - earlier.evicted}
}

// resetRunTotals makes INFO show these counts as from now on.
func (s *Server) resetRunTotals() {
	now := s.runTotals()
	s.admin.reset.Store(&now)
}

// families are the groups of commands whose latency is shown together. They are the groups of COMMAND DOCS.
func families() []string {
	return []string{"generic", "string", "hash", "list", "set", "sorted-set", "stream", "transactions", "connection", "server",
		"cluster", "pubsub", "scripting", "bitmap", "hyperloglog", "geo", "other"}
}

func familyOf(c *resp.Command) int {
	all := families()
	group := "other"
	if c.Docs != nil {
		group = c.Docs.Group
	}
	if i := slices.Index(all, group); i >= 0 {
		return i
	}
	return len(all) - 1
}
