package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/internal/backoff"
)

// Table is a live table of the store.
type Table struct {
	Name    string // its path
	Size    int64
	Movable bool
}

// Host is the store. Its methods may block, and may be called concurrently.
type Host interface {
	// Tables returns all live tables, the coldest first.
	Tables() ([]Table, error)
	// RowBytes returns where the data blocks of a table end.
	RowBytes(name string) (int64, error)
	// FreeBytes returns the disk space above the reserve, or a large number if that is unknown.
	FreeBytes() int64
}

const (
	// batchTables is how many tables each transfer moves before the mover lists the tables again, and deletes objects.
	batchTables = 8
	idlePause   = 500 * time.Millisecond
	pauseATable = 200 * time.Microsecond // keeps the listings of a large store cheap
	slowestMove = 30 * time.Second       // the longest pause after failures
	// headroom is the most disk space that uploads keep free if the disk is smaller than the target.
	headroom = 1 << 30
)

// mover uploads, recalls and deletes in turn. So no upload is under way while it deletes.
type mover struct {
	*Tier
	host      Host
	collector collector
	failures  map[string]int // by table
	tables    []Table
}

// Run moves tables and deletes unused objects until ctx ends. Call it once.
func (t *Tier) Run(ctx context.Context, host Host) {
	m := mover{Tier: t, host: host, collector: collector{site: t.site, objects: t.client, store: t.store, fs: t.fs, holds: &t.holds}, failures: map[string]int{}}
	for wait := idlePause; ctx.Err() == nil; {
		moved, err := m.step(ctx)
		if ctx.Err() != nil || t.Outage() != nil {
			err = nil
		}
		before := t.progress.problem.Swap(&err)
		if err != nil && (before == nil || *before == nil) {
			t.log.Warn("tables cannot move to or from the storage tier", "cause", err)
		}
		wait = backoff.Doubling[time.Duration]{First: idlePause, Longest: slowestMove}.Next(wait)
		if err == nil || moved {
			wait = idlePause
		}
		if !moved {
			pause(ctx, wait+time.Duration(len(m.tables))*pauseATable, t.progress.wake)
		}
	}
}

// step reports whether a table has moved.
func (m *mover) step(stop context.Context) (moved bool, err error) {
	ctx, cancel := m.breaker.contextUntil(stop)
	defer cancel()
	m.reader.extents.trim()
	err = m.measure()
	claimed := m.claim.state.Load()
	switch {
	case err != nil || ctx.Err() != nil || claimed.released:
		return false, err
	case claimed.recalling:
		moved, err = m.recall(ctx)
	case claimed.held():
		moved, err = m.evict(ctx)
	}
	return moved, cmp.Or(err, m.collect(ctx))
}

// measure lists the tables. Tables that have failed to move come last, so that they do not block the others.
func (m *mover) measure() (err error) {
	m.tables, err = m.host.Tables()
	if err != nil {
		return err
	}
	local := diskSpace(m.reader.cache.size())
	for _, table := range m.tables {
		if stub := m.fs.stub(table.Name); stub.Size > 0 {
			local += diskSpace(stub.localBytes())
		} else {
			local += diskSpace(table.Size)
		}
	}
	m.progress.localBytes.Store(local)
	m.reader.cache.frozen.Store(m.host.FreeBytes() <= 0)
	if len(m.failures) > len(m.tables) {
		clear(m.failures) // most of these tables are gone
	}
	slices.SortStableFunc(m.tables, func(a, b Table) int { return m.failures[a.Name] - m.failures[b.Name] })
	return nil
}

// diskSpace estimates the space of a file from its size. A file system stores whole blocks, and a map of them.
func diskSpace(size int64) int64 {
	const blockBytes, mapBytes = 4096, 16
	return (size + blockBytes - 1) / blockBytes * (blockBytes + mapBytes)
}

// evict uploads a batch of the tables above the target.
func (m *mover) evict(ctx context.Context) (moved bool, err error) {
	limit := m.progress.limit.Load()
	excess := max(m.progress.localBytes.Load()-limit, min(limit/cacheShares, headroom)-m.host.FreeBytes())
	var names []string
	objects := map[string]ObjectID{}
	for _, table := range m.tables {
		if excess > 0 && len(names) < batchTables*m.transfers && table.Movable && !m.Remote(table.Name) {
			names, objects[table.Name] = append(names, table.Name), m.collector.newObject()
			excess -= table.Size
		}
	}
	moved, err = m.each(ctx, names, func(name string) error {
		rowBytes, err := m.host.RowBytes(name)
		if err != nil {
			return err
		}
		return m.upload(ctx, name, Stub{Object: objects[name], RowBytes: rowBytes})
	})
	if err != nil {
		m.collector.listSoon()
	}
	return moved, err
}

// recall downloads a batch of tables, if all remote tables fit on the disk.
func (m *mover) recall(ctx context.Context) (moved bool, err error) {
	var names []string
	var needed int64
	for _, table := range m.tables {
		if stub := m.fs.stub(table.Name); stub.Size > 0 {
			names, needed = append(names, table.Name), needed+stub.RowBytes
		}
	}
	if free := max(m.host.FreeBytes(), 0); needed > free {
		return false, fmt.Errorf("the recall needs %s of disk space, but only %s are free: enlarge the disk, or delete keys",
			humanize.IBytes(uint64(needed)), humanize.IBytes(uint64(free)))
	}
	return m.each(ctx, names[:min(len(names), batchTables*m.transfers)], func(name string) error { return m.Fill(ctx, name) })
}

// each moves tables until a move fails. It is no failure that a compaction has removed a table.
func (m *mover) each(ctx context.Context, names []string, move func(name string) error) (moved bool, err error) {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(m.transfers)
	done, failed := make([]bool, len(names)), make([]bool, len(names))
	for i, name := range names {
		g.Go(func() error {
			if running.Err() != nil {
				return nil
			}
			err := move(name)
			done[i], failed[i] = err == nil, err != nil
			return unlessGone(err)
		})
	}
	err = g.Wait()
	for i, name := range names {
		if failed[i] {
			m.failures[name]++
		}
	}
	return slices.Contains(done, true), err
}

// collect deletes unused objects, and ends a recall when none is left.
func (m *mover) collect(ctx context.Context) error {
	claimed := m.claim.state.Load()
	if claimed.held() && !claimed.proven && claimed.recalling && !m.fs.hasStubs() {
		return errors.New("all tables are local, but a node deletes no objects in its first three minutes after a reboot or a move of its directory: wait three minutes")
	}
	if !claimed.held() || !claimed.proven || ctx.Err() != nil {
		return claimed.problem
	}
	err := m.collector.run(ctx)
	switch {
	case errors.Is(err, errHeld):
		return nil
	case err != nil || !claimed.recalling || m.fs.hasStubs():
		return err
	case m.collector.pinned != "":
		return fmt.Errorf("all tables are local, but the copy in %s still uses the tier: wait for the backup, or delete that copy", m.collector.pinned)
	case len(m.collector.known) > 0:
		return nil
	}
	return m.claim.release(ctx)
}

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
