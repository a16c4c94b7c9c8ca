package compaction

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/writebuffer"
	"github.com/rondokv/rondo/internal/stdx"
)

// The limits of level 0, in sublevels.
const (
	L0Compaction = 8  // Pebble compacts it
	L0Slow       = 20 // flushes are delayed
	L0Stop       = 36 // writes stop
)

// The sizes of levels and tables.
const (
	levelBase = 24 // write buffers in the first level below level 0
	tableL0   = 4 << 20
	TableMax  = 256 << 20
)

// Shape says how much level 0 and the level below it hold before they are compacted.
//
// A compaction of level 0 rewrites the level below it, however little level 0 has. A cache replaces all its rows again and again, and
// seldom scans them. So its level 0 may grow to the size of the data, and goes straight to the bottom where that rewrites less.
type Shape struct {
	ExtraSublevels int   // beyond L0Compaction. Every limit of level 0 moves by this number
	BaseBytes      int64 // of the first level below level 0
	TableBytes     int64 // of a table in level 0
}

const (
	// mostCacheSublevels limits the filters that a read by key checks, and the tables that a scan opens. With more sublevels, Pebble would
	// want a higher limit for writes.
	mostCacheSublevels = 28
	// cacheBase is how many write buffers the first lower level of a cache holds for each sublevel. Below that size, a second level
	// would add more writes than it saves.
	cacheBase = 7
)

// NewShape returns the shape of a store. cacheBytes is the size of its data if it is a cache, else 0.
func NewShape(memTableBytes int64, tiered bool, cacheBytes int64) Shape {
	buffer := writebuffer.SizeFor(memTableBytes)
	sublevelBytes := buffer * 5 / 4 // see layout.StripeSlots
	sublevels := min(cacheBytes/sublevelBytes, mostCacheSublevels)
	if sublevels <= L0Compaction || tiered {
		return Shape{BaseBytes: levelBase * buffer, TableBytes: max(memTableBytes/8, tableL0)}
	}
	// Each flush of a stripe makes one table, so the deeper level has no more tables than usual.
	return Shape{ExtraSublevels: int(sublevels) - L0Compaction, BaseBytes: cacheBase * sublevels * buffer, TableBytes: max(buffer/2, tableL0)}
}

// Level0 is the depth of level 0, as last counted. Its methods may be called concurrently.
type Level0 struct {
	Shape     Shape // never changed
	sublevels atomic.Int32
}

// Count takes the depth from Pebble's metrics.
func (l *Level0) Count(m *pebble.Metrics) {
	l.sublevels.Store(m.Levels[0].Sublevels - int32(l.Shape.ExtraSublevels))
}

// Sublevels returns the number of sublevels, less the extra sublevels of the shape.
func (l *Level0) Sublevels() int { return int(l.sublevels.Load()) }

// ErrBacklog is why a Gate refuses writes. Package engine exports it.
var ErrBacklog = fmt.Errorf("engine: writes are refused until compactions can continue: %w", object.ErrUnreachable)

const (
	// L0Refuse is the number of sublevels from which writes are refused while compactions cannot read the tier.
	L0Refuse = 24
	gateTick = 100 * time.Millisecond
)

// Gate limits level 0 in a store with a tier. Pebble's own limit would block the node's state and Close for as long as an outage lasts.
// A nil gate admits all writes.
type Gate struct {
	Level0  *Level0
	Blocked func() bool  // compactions cannot read the tier
	Usable  func() error // fails once the store is closed or has failed
	stall   writebuffer.Stall
}

// Run keeps the number of sublevels current while nothing is flushed. It returns when ctx ends.
func (g *Gate) Run(ctx context.Context, db *pebble.DB) {
	for {
		wait := time.Second
		if g.Level0.Sublevels() >= L0Refuse {
			wait = gateTick
		}
		if stdx.Sleep(ctx, wait) != nil {
			return
		}
		g.Level0.Count(db.Metrics())
		if !g.stops() {
			g.stall.End()
		}
	}
}

// Refuses returns ErrBacklog or nil.
func (g *Gate) Refuses() error {
	if g != nil && g.Level0.Sublevels() >= L0Refuse && g.Blocked() {
		return ErrBacklog
	}
	return nil
}

// stops reports whether compactions are far behind, and can still catch up.
func (g *Gate) stops() bool { return g.Level0.Sublevels() >= L0Stop && !g.Blocked() }

// Admit waits while compactions are far behind. A write that frees space does not wait, because it may remove the damage that stops them.
func (g *Gate) Admit(freeing bool) error {
	for !freeing && g.stops() {
		if err := g.Usable(); err != nil {
			return err
		}
		g.stall.Begin()
		time.Sleep(gateTick)
	}
	return g.Refuses()
}

// StalledFor returns how long writes have waited at the gate.
func (g *Gate) StalledFor() time.Duration {
	if g == nil {
		return 0
	}
	return g.stall.Age()
}
