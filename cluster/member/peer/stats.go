package peer

import (
	"cmp"
	"slices"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// LinkStats are the figures of a link. Counters start when the node becomes a peer.
type LinkStats struct {
	ID          object.NodeID
	Addr        string
	Incarnation object.Incarnation // the last met
	Out, In     bool               // there is a connection
	Up          bool
	Latency     time.Duration // of pings, including what is queued before them, averaged (1/8 of each); 0: none was answered yet
	// LeastLatency is that of the quickest recent ping, so it hardly depends on load.
	LeastLatency time.Duration

	Sent, Received uint64 // messages queued; messages handed to the handler
	BytesOut       uint64 // as written, above TLS
	Writes         uint64 // write calls: each carries Sent/Writes messages on average
	Queued         int    // bytes queued or being written, long messages included
	Held           int    // bytes of received long messages, arriving or with the handler

	// Dropped messages, by reason: there was no connection; the queue was full; the frame would be too long; the budget was used
	// up; the connection broke while they were queued or being written (some of the latter may have arrived). BadRows are
	// received messages with a damaged row.
	DroppedNoLink, DroppedFull, DroppedLong, Expired, Lost, BadRows uint64
	// Unheld are received long messages that were dropped because too many waited for the handler.
	Unheld uint64

	Connects uint64 // connections out
	Failures uint64 // attempts to connect that failed, and connections out that broke
	Silences uint64 // pings that stayed unanswered
}

// Stats returns the figures of all links, by id.
func (l *Links) Stats() []LinkStats {
	links := *l.links.Load()
	all := make([]LinkStats, 0, len(links))
	for _, k := range links {
		all = append(all, k.stats())
	}
	slices.SortFunc(all, func(a, b LinkStats) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

func (k *link) stats() LinkStats {
	k.mu.Lock()
	defer k.mu.Unlock()
	c := &k.counts
	return LinkStats{
		ID: k.id, Addr: k.to.addr, Incarnation: k.life, Out: k.out != nil, In: k.in != nil, Up: k.up, Latency: k.latency,
		Sent: c.sent, Received: k.received.Load(), BytesOut: c.bytesOut, Writes: c.writes, Queued: k.queue.bytes + k.queue.longBytes, Held: int(k.held.Load()),
		DroppedNoLink: c.noLink, DroppedFull: c.full, DroppedLong: c.tooLarge, Expired: c.expired, Lost: c.lost, BadRows: k.badRows.Load(),
		Unheld: k.unheld.Load(), LeastLatency: k.leastLatency,
		Connects: c.dials, Failures: c.failures, Silences: c.silences,
	}
}

// Refused returns the number of refused connections by reason.
func (l *Links) Refused() map[Refusal]uint64 {
	refused := make(map[Refusal]uint64)
	for r := range l.refused {
		if n := l.refused[r].Load(); n > 0 {
			refused[Refusal(r)] = n
		}
	}
	return refused
}
