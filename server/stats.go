package server

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/server/stats"
)

// totals are the figures of INFO stats that belong to no single command.
type totals struct {
	commands   atomic.Int64
	hits       atomic.Int64 // reads that found their key
	misses     atomic.Int64
	errors     atomic.Int64 // error replies
	panics     atomic.Int64
	scattered  atomic.Int64 // commands split over several slots
	splitMulti atomic.Int64 // transactions that ran slot by slot
	spanned    stats.Sizes  // the partitions of each spanning transaction
	moved      atomic.Int64 // commands answered with MOVED, including nudges
	nudges     atomic.Int64
	deniedAuth atomic.Int64 // AUTH with a wrong user or password
	// Commands refused because of the user's rights, by what the user lacked.
	deniedCommand, deniedKey, deniedChannel atomic.Int64
	// Bytes of connections that have ended. Open connections count their own.
	goneIn, goneOut atomic.Int64
}

// reset is CONFIG RESETSTAT.
func (t *totals) reset() {
	for _, c := range []*atomic.Int64{&t.commands, &t.hits, &t.misses, &t.errors, &t.scattered,
		&t.splitMulti, &t.moved, &t.nudges, &t.deniedAuth, &t.deniedCommand, &t.deniedKey, &t.deniedChannel} {
		c.Store(0)
	}
	t.spanned.Reset()
}

// netBytes returns the bytes received from and sent to all clients since the start.
func (s *Server) netBytes() (in, out int64) {
	in, out = s.totals.goneIn.Load(), s.totals.goneOut.Load()
	for _, c := range s.sessions.all() {
		in += c.conn.BytesIn()
		out += c.conn.BytesOut()
	}
	return in, out
}

// runTotals are counts since the start that CONFIG RESETSTAT cannot reset.
type runTotals struct{ in, out, expired, evicted int64 }

func (s *Server) runTotals() runTotals {
	t := runTotals{expired: s.node.Expirer().Count(), evicted: s.node.Evictor().Count()}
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

// rateInterval is how often the per-second figures of INFO are updated.
const rateInterval = time.Second

// sampleRates updates the figures until the server closes.
func (s *Server) sampleRates() {
	s.memory() // records the memory at the start
	s.every(rateInterval, func() {
		in, out := s.netBytes()
		s.admin.rates.Sample(s.nanos(), stats.Totals{Commands: s.totals.commands.Load(), BytesIn: in, BytesOut: out})
		s.admin.hot.Tick(s.nanos())
		s.memory()                      // records the peak
		_ = s.admin.ttls.sample(s.node) // the sweeper reports unreadable rows
	})
}

// countError counts an error reply.
func (s *Server) countError(text string) {
	s.totals.errors.Add(1)
	s.admin.errors.Add(text)
}
