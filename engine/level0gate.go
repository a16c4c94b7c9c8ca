package engine

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/writebuffer"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

const (
	// l0Refuse is the number of sublevels from which writes are refused while compactions cannot read the tier.
	l0Refuse = 24
	gateTick = 100 * time.Millisecond
)

// level0Gate limits level 0 in a store with a tier. Pebble's own limit would block the node's state and Close for as long as an outage lasts.
// A nil gate admits all writes.
type level0Gate struct {
	sublevels *atomic.Int32
	blocked   func() bool // compactions cannot read the tier
	usable    func() error
	stall     writebuffer.Stall
}

// run keeps the number of sublevels current while nothing is flushed. It returns when ctx ends.
func (g *level0Gate) run(ctx context.Context, db *pebble.DB) {
	for {
		wait := time.Second
		if g.sublevels.Load() >= l0Refuse {
			wait = gateTick
		}
		if sleep.For(ctx, wait) != nil {
			return
		}
		g.sublevels.Store(db.Metrics().Levels[0].Sublevels)
		if !g.stops() {
			g.stall.End()
		}
	}
}

// refuses returns ErrBacklog or nil.
func (g *level0Gate) refuses() error {
	if g != nil && g.sublevels.Load() >= l0Refuse && g.blocked() {
		return ErrBacklog
	}
	return nil
}

// stops reports whether compactions are far behind, and can still catch up.
func (g *level0Gate) stops() bool { return g.sublevels.Load() >= l0Stop && !g.blocked() }

// admit waits while compactions are far behind. A write that frees space does not wait, because it may remove the damage that stops them.
func (g *level0Gate) admit(freeing bool) error {
	for !freeing && g.stops() {
		if err := g.usable(); err != nil {
			return err
		}
		g.stall.Begin()
		time.Sleep(gateTick)
	}
	return g.refuses()
}

// stalledFor returns how long writes have waited at the gate.
func (g *level0Gate) stalledFor() time.Duration {
	if g == nil {
		return 0
	}
	return g.stall.Age()
}
