package delivery

import (
	"context"
	"log/slog"
	"sync"
)

// GapState names the saved state of a Gap: the feed's database u8, 0 while the feed is off | 1 if a reset is owed u8.
const GapState = "feed"

// RestoredGap returns the state of a restored node.
func RestoredGap() []byte { return []byte{0, 1} }

// StateStore is the part of engine.Store that a Gap needs.
type StateStore interface {
	LoadState(name string) ([]byte, error)
	SaveState(name string, state []byte) error
}

// Gap remembers that a node has left a gap in the change feed, until the streams have a reset entry. See "Resets" in docs/design/feed.md.
// Any goroutine may call its methods.
type Gap struct {
	store   StateStore
	log     *slog.Logger
	changed chan struct{} // capacity 1

	mu      sync.Mutex // held while the state is saved, so that saves keep their order
	db      uint8
	owed    bool
	version int // counts the changes
}

// OpenGap reads the saved state. An unreadable state counts as a gap.
func OpenGap(store StateStore, log *slog.Logger) *Gap {
	g := &Gap{store: store, log: log, changed: make(chan struct{}, 1)}
	switch state, err := store.LoadState(GapState); {
	case err != nil:
		g.owed = true
	case len(state) >= 2:
		g.db, g.owed = state[0], state[1] != 0
	}
	return g
}

// Follow takes the feed's database, which is 0 while the feed is off. Call it after the feed has started, and before it stops.
func (g *Gap) Follow(db uint8) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if db != g.db {
		g.db, g.owed = db, g.owed || g.db != 0
		g.saveLocked()
	}
}

// Owe notes a gap that the node has not seen itself.
func (g *Gap) Owe() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.owed = true
	g.saveLocked()
}

// await waits until a reset is owed and the feed is on. It returns the argument for announced.
func (g *Gap) await(ctx context.Context) (version int, err error) {
	for {
		g.mu.Lock()
		due, version := g.owed && g.db != 0, g.version
		g.mu.Unlock()
		if due {
			return version, nil
		}
		select {
		case <-g.changed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// announced ends the gap, unless the feed has changed since await.
func (g *Gap) announced(version int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if version == g.version {
		g.owed = false
		g.saveLocked()
	}
}

func (g *Gap) saveLocked() {
	g.version++
	state := []byte{g.db, 0}
	if g.owed {
		state[1] = 1
	}
	if err := g.store.SaveState(GapState, state); err != nil {
		g.log.Warn("the state of the change feed was not saved, so a restart may lose or repeat a reset entry", "reason", err)
	}
	select {
	case g.changed <- struct{}{}:
	default:
	}
}
