package member

import (
	"context"
	"time"

	"github.com/rondokv/rondo/cluster/gossip"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

const (
	// SettleFor bounds how long a starting node waits for other members, and for its links to them, before it takes clients.
	SettleFor = time.Second
	// disputeFor is how much longer it waits to learn whether another node has its id. Gossip pings that node three times.
	disputeFor = time.Second
)

// Meet waits until another node is heard, or for SettleFor. It runs before the node makes links, so that the copy of a data
// directory learns that its id is in use. Otherwise peers would take the copy for a restart of the original, and refuse the
// original from then on. News of other nodes may come with the very answer that reveals the conflict, so no node counts as heard
// while the id is disputed.
func (c *State) Meet(ctx context.Context) error {
	settle, done := context.WithTimeout(ctx, SettleFor)
	defer done()
	decide, done := context.WithTimeout(ctx, SettleFor+disputeFor)
	defer done()
	poll(decide, func() bool {
		v := c.gossip.View()
		return c.gossip.Err() != nil || !v.Disputed() && (settle.Err() != nil || c.hears(v))
	})
	return c.gossip.Err()
}

// poll waits until done returns true or ctx ends.
func poll(ctx context.Context, done func() bool) {
	for !done() && ctx.Err() == nil {
		_ = sleep.For(ctx, 5*time.Millisecond)
	}
}

// wake wakes the reader of a channel with a buffer of one. It never blocks: the reader looks at the newest state anyway.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// hears reports whether another node is up.
func (c *State) hears(v gossip.View) bool {
	for m := range v.All() {
		if m.ID != c.gossip.ID() && m.Up() {
			return true
		}
	}
	return false
}
