package local

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/internal/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/outbox"
)

const (
	heldFlushPoll = 10 * timing.Millisecond
	// maxHeldFlushes limits HeldFlushes. Further flushes may overtake a transaction in the feed.
	maxHeldFlushes = 256
)

// HeldFlushes are the flushes whose events wait for earlier transactions. A flush takes no locks, so it can be stored before a transaction
// that it covers.
type HeldFlushes struct {
	ids []outbox.ID
	due timing.Time
}

// add holds the record of a flush that is about to be stored. r may be nil.
func (h *HeldFlushes) add(en *Env, r *wire.Record) {
	if r == nil || len(h.ids) == maxHeldFlushes {
		return
	}
	id := outbox.IDOf(r)
	en.Opts.Outbox.Feed.Hold(id)
	h.ids, h.due = append(h.ids, id), 1 // at once
	h.Wake(en)
}

// Wake sets the timer for the next Tick.
func (h *HeldFlushes) Wake(en *Env) {
	if len(h.ids) > 0 {
		en.Agenda.Wake(h.due)
	}
}

// Tick releases the flushes that no open transaction precedes. oldestEntry returns 0 if none is open. REQUIRES: the batch is empty.
func (h *HeldFlushes) Tick(now timing.Time, en *Env, oldestEntry func() object.HLC) {
	if len(h.ids) == 0 {
		return
	}
	for oldest := oldestEntry(); len(h.ids) > 0 && (oldest == 0 || oldest > h.ids[0].HLC); {
		en.Opts.Outbox.Feed.Release(h.ids[0])
		h.ids = slices.Delete(h.ids, 0, 1)
	}
	h.due = now + heldFlushPoll
}
