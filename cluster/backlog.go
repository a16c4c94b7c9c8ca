package cluster

import (
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/ticker"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// backlog holds the messages for a partition whose step was detached from its link, in the order of their arrival. Inbox.mu guards it.
type backlog struct {
	messages []postponed
	detached int         // goroutines whose step was detached. The last of them handles the messages
	bytes    int         // counted for the messages of the steps under way
	movedAt  dynamo.Time // when the backlog was opened, or a message was last taken from it
}

type postponed struct {
	from    object.NodeID
	message wire.Message
	bytes   int
}

const (
	// maxBacklogBytes limits all backlogs of a node. A message counts as at least minMessageBytes, which limits their number too. At
	// the limit readers wait, so further messages stay with their senders.
	maxBacklogBytes = 256 << 20
	minMessageBytes = 4 << 10
	// stuckAfter is how long a backlog may stand still while no large step explains it. After that the disk probably hangs. Readers then
	// wait and answer no pings, so that the peers stop using this node.
	stuckAfter = 1000 * dynamo.Millisecond
)

func backlogBytes(m wire.Message) int {
	size, _ := wire.Size(m) // there is no error: the message came in a frame
	return max(size, minMessageBytes)
}

// openBacklogLocked records that the step of a message was detached.
func (in *Inbox) openBacklogLocked(p *partition, m wire.Message, now dynamo.Time) {
	b := p.backlog.Load()
	if b == nil {
		b = &backlog{movedAt: now}
		p.backlog.Store(b)
	}
	bytes := backlogBytes(m)
	b.detached++
	b.bytes += bytes
	in.bytes += bytes
}

// postpone adds a message to the partition's backlog, and reports whether it did. It waits while all backlogs together are full, or this backlog
// is stuck. It updates at.
func (in *Inbox) postpone(p *partition, from object.NodeID, m wire.Message, at *instant) bool {
	bytes := backlogBytes(m)
	for {
		*at = readClocks(in.view)
		in.ticker.Standstill.Check(at.now)
		in.mu.Lock()
		b := p.backlog.Load()
		if b == nil {
			in.mu.Unlock()
			return false
		}
		if in.bytes < maxBacklogBytes && at.now < max(b.movedAt+stuckAfter, in.busy.Until(in.view.ID)) {
			b.messages = append(b.messages, postponed{from, m, bytes})
			in.bytes += bytes
			in.mu.Unlock()
			return true
		}
		in.mu.Unlock()
		time.Sleep(ticker.MinInterval)
	}
}

// drain handles the partition's backlog after a detached step.
func (in *Inbox) drain(p *partition) {
	for {
		at := readClocks(in.view)
		in.ticker.Standstill.Check(at.now)
		next, ok := in.takeNext(p, at.now)
		if !ok {
			return
		}
		in.commitWaiters.hand(p.receive(next.from, next.message, &at, nil))
	}
}

// takeNext returns the oldest message of the backlog. It returns false if another goroutine will handle the backlog, or the backlog has ended.
func (in *Inbox) takeNext(p *partition, now dynamo.Time) (postponed, bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	b := p.backlog.Load()
	b.movedAt = now
	if b.detached > 1 {
		b.detached--
		return postponed{}, false
	}
	in.bytes -= b.bytes
	b.bytes = 0
	if len(b.messages) == 0 {
		p.backlog.Store(nil)
		return postponed{}, false
	}
	next := b.messages[0]
	b.messages[0], b.messages, b.bytes = postponed{}, b.messages[1:], next.bytes
	return next, true
}
