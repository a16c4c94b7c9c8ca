package peer

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/sys"
)

// A ping waits behind all messages that were sent before it, and so does its pong. A node that is working through such a backlog sends
// progress reports, which wait in no queue. It sends none if it receives nothing, or if its handler stands still.

// turnsPerStep is how often one step of the handler may wait for another goroutine, such as the holder of a lock or the log's writer.
const turnsPerStep = 8

// intake is what the reader of a connection in has done lately.
type intake struct {
	reading atomic.Bool // the reader is in Read, and not in the handler

	// Only the watch uses these:
	work     uint64        // a count that grows with the handler's work
	workedAt time.Duration // when it last grew
}

// behind reports whether this node has not handled all that a connection has brought, and is making progress with it.
func (k *link) behind(in *half, now, lag time.Duration) bool {
	l := k.links
	work := k.received.Load()
	reading := in.reading.Load()
	if !reading && l.progress != nil {
		work += l.progress(k.id)
	}
	worked := work != in.work
	if worked {
		in.work, in.workedAt = work, now
	}
	if reading { // it waits for bytes, or for a processor
		return (worked || lag >= l.limits.tick()/4) && sys.HasUnread(in.raw)
	}
	return worked || now-in.workedAt < turnsPerStep*lag
}

// reportLocked returns a function that sends a progress report, or nil if none is due.
//
// A report is one byte against the direction of the connection in, beneath TLS. So it needs no lock, whose holder might wait for a
// processor. It does not show that the connection out works, so only a link that is up sends it.
func (k *link) reportLocked(now time.Duration, behind bool) func() {
	out, in := k.out, k.in
	if out == nil || in == nil || !k.up || k.stuck() {
		return nil
	}
	pongWaits := out.pongAt != 0 && now-out.pongAt >= k.links.limits.tick()/2
	if !behind && !pongWaits {
		return nil
	}
	return func() { sys.Offer(in.raw, 0) }
}

// readReports takes the peer's progress reports from the connection out, until the connection ends.
func (k *link) readReports(h *half) {
	var reports [16]byte
	for {
		if _, err := h.raw.Read(reports[:]); err != nil {
			k.loseOut(h)
			return
		}
		k.mu.Lock()
		if k.out == h {
			now := k.links.now()
			k.signLocked(now)
			k.reported, k.busyAt = now, now
			if k.in != nil {
				k.broken = 0 // both connections are there, and the pong that would show it is in a backlog
			}
		}
		k.mu.Unlock()
	}
}

// runInTurn runs each job on a goroutine of its own. The scheduler runs only the newest goroutine ahead of those that wait, so each
// goroutine starts the next.
func (l *Links) runInTurn(jobs []func()) {
	if len(jobs) > 0 {
		l.owned.Go(func() {
			l.runInTurn(jobs[1:])
			jobs[0]()
		})
	}
}
