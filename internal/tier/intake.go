package tier

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
)

// holds excludes the search for unused objects while a restore makes or moves stubs.
type holds struct {
	// searching is shared by the holders. The collector only tries to lock it, so holds may be nested.
	searching sync.RWMutex
	uploaded  atomic.Bool // Take has made objects that the collector has not listed
}

// Hold suspends the deletion of objects until release is called. It waits for a search that is under way. Without a hold, that search
// can miss a stub outside the store that is renamed, or linked and removed.
func (t *Tier) Hold() (release func()) {
	t.holds.searching.RLock()
	return t.holds.searching.RUnlock
}

// IntakeBytes returns how many bytes of a restored store may stay on the local disk.
func (t *Tier) IntakeBytes() int64 {
	if t.claim.state.Load().recalling {
		return math.MaxInt64
	}
	limit := t.progress.limit.Load()
	share := limit - limit/cacheShares
	if usage, err := t.site.FS.GetDiskUsage(t.site.Dir); err == nil {
		return min(share, int64(usage.AvailBytes/2))
	}
	return share
}

// Take uploads a table of a restore, and replaces it by its stub. REQUIRES: the table is below the data directory, and the caller has a
// Hold unless Run is never called.
func (t *Tier) Take(stop context.Context, name string, rowBytes int64) error {
	ctx, cancel := t.breaker.contextUntil(stop)
	defer cancel()
	if claimed := t.claim.state.Load(); ctx.Err() != nil || !claimed.held() {
		return cmp.Or(stop.Err(), t.Outage(), claimed.problem, fmt.Errorf("%w: the node could not renew its owner record", ErrUnreachable))
	}
	t.holds.uploaded.Store(true)
	return t.upload(ctx, name, Stub{Object: newObjectID(), RowBytes: rowBytes})
}

// Abandon deletes all objects and the owner record of a restore that has failed. REQUIRES: the tier is closed.
func (t *Tier) Abandon(ctx context.Context) error { return Erase(ctx, t.client, t.store) }

// copiedStub returns the path of any stub outside the store, such as a stub of a prepared restore. It is empty if none is found.
func (s Site) copiedStub() (path string) {
	_ = s.eachCopiedStub(s.Dir, 0, func(name string, _ Stub) { path = name }) // the collector reports unreadable files
	return path
}
