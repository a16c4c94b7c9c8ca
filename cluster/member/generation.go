package member

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// generationState is the name of the generation in the store: node u64 | generation u64.
	generationState = "generation"
	// generationPause is the least time between two generations. A copy that is older by more is recognised.
	generationPause = 5 * time.Second
)

// generation is the age of a data directory. It grows only while the node has a link, so a refused copy does not catch up by starting again and again.
//
// Invariant: a generation is synced before a peer hears of it.
type generation struct {
	store     Store
	unchecked bool          // peers must accept the directory at any age
	synced    atomic.Uint64 // from 1
}

// load reads the generation. A restored store has another node's value, or none.
func (g *generation) load(store Store, acceptLoss bool) error {
	b, err := store.LoadState(generationState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return fmt.Errorf("read the generation of the data directory: %w", err)
	}
	g.store, g.unchecked = store, acceptLoss || err != nil
	g.synced.Store(1)
	if id, _, _ := store.Identity(); len(b) == 16 && binary.BigEndian.Uint64(b) == uint64(id) {
		g.synced.Store(binary.BigEndian.Uint64(b[8:]))
	}
	return nil
}

// announced is peer.Options.Generation.
func (g *generation) announced() uint64 {
	if g.unchecked {
		return 0
	}
	return g.synced.Load()
}

// run raises the generation until ctx ends.
func (g *generation) run(ctx context.Context, links *peer.Links) {
	var counted uint64
	for pause := reportEvery; stdx.Sleep(ctx, stdx.UntilTick(pause)) == nil; {
		var received uint64
		for _, s := range links.Stats() {
			received += s.Received
		}
		if pause = reportEvery; received == counted {
			continue
		}
		// The store reports its own failures. Until it works again, the earlier generation is still true.
		if pause = generationPause; g.raise() == nil {
			counted = received
		}
	}
}

func (g *generation) raise() error {
	id, _, _ := g.store.Identity()
	next := g.synced.Load() + 1
	err := g.store.SaveState(generationState, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(id)), next))
	if err == nil {
		err = g.store.Sync()
	}
	if err == nil {
		g.synced.Store(next)
	}
	return err
}
