package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

// Options are the settings of a tier.
type Options struct {
	Objects  Objects
	Location string // for messages, and to recognise the location of the last run
	// LocalBytes is the target for tables, stubs and the cache together.
	LocalBytes int64
	// Transfers is how many tables move at once, and Reads how many remote reads are under way. 0: as on a small node.
	Transfers, Reads int
	// ReadAheadBytes is the memory for the read-ahead of all scans, at least 2 MB. 0: as without a memory limit.
	ReadAheadBytes int64
	// Hedge repeats late reads. That helps where another server may answer, but only adds to the queue of a disk.
	Hedge bool
	// TakeOver claims the objects although the directory looks like a copy, or the owner record is gone.
	TakeOver bool
	Log      *slog.Logger // may be nil
}

func (o Options) transfers() int { return cmp.Or(o.Transfers, sizing.Defaults(1).Tier.Transfers) }

func (o Options) reads() int { return cmp.Or(o.Reads, sizing.Defaults(1).Tier.Reads) }

func (o Options) readAheadBytes() int64 {
	return cmp.Or(o.ReadAheadBytes, sizing.Defaults(1).Tier.ReadAheadBytes)
}

const (
	cacheShares = 8 // the cache takes one of them
	// Probes follow each other after firstProbe. During an outage the pause doubles up to slowestProbe.
	firstProbe   = 100 * time.Millisecond
	slowestProbe = 5 * time.Second
)

// Tier is the storage tier of one data directory. All methods may be called concurrently.
type Tier struct {
	site     Site
	location string
	store    string
	log      *slog.Logger
	client   *client
	claim    *claim
	breaker  *breaker
	reader   *reader
	fs       *tableFS
	progress progress
	holds    holds

	transfers int // at once

	cancel   context.CancelCauseFunc
	watching sync.WaitGroup
}

// progress is shared between the mover and the callers of a Tier.
type progress struct {
	limit, localBytes atomic.Int64
	problem           atomic.Pointer[error]
	wake              chan struct{} // capacity 1
}

// Open checks that the location can be read, written, listed and deleted from. Any failure of the last run's location is only an outage.
func Open(site Site, o Options) (*Tier, error) {
	t, err := open(site, o)
	if err != nil {
		return nil, fmt.Errorf("tier.location %s: %w", o.Location, err)
	}
	return t, nil
}

func open(site Site, o Options) (*Tier, error) {
	site.Rows = site.FS.PathJoin(site.Rows) // cleans the path
	stubs, err := site.stubs()
	if err != nil {
		return nil, err
	}
	t := &Tier{site: site, location: o.Location, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), client: newClient(o), transfers: o.transfers()}
	hasStubs := len(stubs) > 0 || site.copiedStub() != ""
	t.claim, err = openClaim(site, o, t.client, hasStubs)
	if err != nil {
		return nil, err
	}
	t.store = t.claim.file.Store
	known := t.claim.file.Location == o.Location
	outage := t.checkRights(hasStubs, known)
	if outage != nil && (!known || errors.Is(outage, errRival)) {
		return nil, outage
	}
	if !known {
		err = t.claim.confirmLocation()
		if err != nil {
			return nil, err
		}
	}
	pages, err := openCache(site, o.LocalBytes/cacheShares)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	t.cancel, t.breaker = cancel, newBreaker(ctx, t.log)
	t.breaker.report(outage)
	t.reader = newReader(t.client, t.store, t.breaker, pages, o)
	t.fs = &tableFS{FS: site.FS, rows: site.Rows, reader: t.reader, stubs: stubs, files: map[string]map[*file]ObjectID{}}
	t.progress.wake = make(chan struct{}, 1)
	t.SetLocalBytes(o.LocalBytes)
	t.watching.Go(func() { t.watch(ctx) })
	return t, nil
}

// checkRights takes the claim, and makes each kind of request once. known says that the location has passed these checks before.
func (t *Tier) checkRights(hasStubs, known bool) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), putTimeout, errTimeout)
	defer cancel()
	err := t.claim.probe(ctx, hasStubs)
	if err != nil {
		return err
	}
	err = t.claim.state.Load().problem
	if err != nil {
		return err
	}
	if !known {
		err = t.claim.checkReplace(ctx)
		if err != nil {
			return fmt.Errorf("replace the owner record: %w: a tier needs a location in which it can replace and delete objects", err)
		}
	}
	_, err = t.client.List(ctx, OwnersDir)
	if err != nil {
		return fmt.Errorf("list objects: %w", err)
	}
	err = t.client.Remove(ctx, objectKey(t.store, newObjectID()))
	if err != nil {
		return fmt.Errorf("delete an object: %w", err)
	}
	err = t.client.Sweep(ctx, objectKey(t.store, newObjectID()))
	if err != nil {
		return fmt.Errorf("list unfinished uploads: %w", err)
	}
	return nil
}

// watch renews the claim. After a failed request it finds out whether the whole tier is down.
func (t *Tier) watch(ctx context.Context) {
	for wait := firstProbe; ; {
		pause(ctx, wait, nil)
		wait = backoff.Doubling[time.Duration]{First: firstProbe, Longest: slowestProbe}.Next(wait)
		if s := t.claim.state.Load(); t.Outage() == nil && s.problem == nil {
			wait = firstProbe
			pause(ctx, renewEvery-time.Since(s.renewed)%renewEvery, t.client.failed)
		}
		if ctx.Err() != nil {
			return
		}
		t.breaker.report(t.claim.probe(ctx, t.fs.hasStubs() || t.site.copiedStub() != ""))
	}
}

// CheckUnused prepares a start without a tier. It fails if tables are still in a tier, and otherwise removes the claim and the cache.
func CheckUnused(site Site) error {
	_, err := site.FS.Stat(site.path(""))
	if err != nil {
		return unlessGone(err)
	}
	stubs, err := site.stubs()
	if err != nil {
		return err
	}
	file, err := readClaimFile(site)
	if len(stubs) == 0 {
		if name := site.copiedStub(); name != "" {
			return fmt.Errorf("the copy in %s has tables in the storage tier: start with tier.location and tier.local-bytes; "+
				"if the copy is a prepared restore, finish or cancel it", site.FS.PathDir(name))
		}
		if file.Recalling && !file.Emptied {
			return fmt.Errorf("the recall has not deleted its objects in %s yet: start with tier.location and tier.local-bytes, "+
				"and run rondo admin tier recall; if the tier is gone, delete %s", file.Location, site.path(""))
		}
		return site.FS.RemoveAll(site.path(""))
	}
	return errors.Join(err, fmt.Errorf("%d tables of %s are in the storage tier %s: start with tier.location and tier.local-bytes; "+
		"to turn the tier off, run rondo admin tier recall first", len(stubs), site.Dir, file.Location))
}

// Interrupt lets all remote reads fail from now on, so that a store can close without a wait.
func (t *Tier) Interrupt() { t.cancel(fmt.Errorf("%w: the node is stopping", ErrUnreachable)) }

// Close ends all requests. REQUIRES: Run has returned, and no file is read any more.
func (t *Tier) Close() error {
	t.Interrupt()
	t.watching.Wait()
	t.reader.running.Wait()
	return t.reader.cache.file.Close()
}

// FS returns the file system in which stubs look like whole tables. A file that is opened with vfs.SequentialReadsOption passes the cache.
func (t *Tier) FS() vfs.FS { return t.fs }

// Remote reports whether a table of the store is a stub.
func (t *Tier) Remote(name string) bool { return t.fs.stub(name).Size > 0 }

// Outage returns nil while the tier answers. The error wraps ErrUnreachable.
func (t *Tier) Outage() error { return t.breaker.outage() }

// Probe begins a check for an outage, which an idle tier would notice only at its next renewal. It does not wait.
func (t *Tier) Probe() { poke(t.client.failed) }

// DropReadAhead forgets the bytes of a table that were fetched lately, so the next sequential read sees the object as it is now.
func (t *Tier) DropReadAhead(name string) { t.reader.extents.forget(t.fs.stub(name).Object) }

// Distrust forgets the cached bytes of a table, which may have been damaged on their way.
func (t *Tier) Distrust(name string) {
	id := t.fs.stub(name).Object
	t.reader.extents.forget(id)
	t.reader.cache.forget(id)
}

// SetLocalBytes changes the target. The cache keeps its size until the next start, and no table comes back.
func (t *Tier) SetLocalBytes(bytes int64) {
	t.progress.limit.Store(bytes)
	poke(t.progress.wake)
}

// SetRecall begins or ends a recall, which brings all tables back and uploads nothing. The choice survives a restart.
func (t *Tier) SetRecall(on bool) error {
	err := t.claim.setRecall(on)
	t.progress.problem.Store(nil)
	poke(t.client.failed) // a released claim needs its record again
	poke(t.progress.wake)
	return err
}

// Status has the figures of a tier. The counts begin at Open.
type Status struct {
	Location string
	// LocalBytes counts whole tables, stubs and the full size of the cache.
	LocalLimit, LocalBytes    int64
	RemoteBytes, RemoteTables int64
	StubBytes                 int64
	// Reads of a block within two seconds are one hit. Scans are no misses.
	CacheBytes, CacheHits, CacheMisses int64
	// An upload in parts is one put, and a listing of several pages is one list.
	Gets, Puts, Lists, Deletes, Failures int64
	ReadBytes, WrittenBytes              int64
	// Released says that a recall has ended, and that nothing is left in the tier.
	Recalling, Released bool
	// Problem says why uploads, the recall or deletions are stuck while there is no Outage.
	Outage, Problem error
}

// Fetches returns Status.CacheMisses, and is cheap.
func (t *Tier) Fetches() int64 { return t.reader.misses.Load() }

// Awaited reports whether a read of remote rows is under way.
func (t *Tier) Awaited() bool { return t.fs.awaited.Load() > 0 }

// Status sends no request.
func (t *Tier) Status() Status {
	c, claimed := t.client, t.claim.state.Load()
	s := Status{
		Location: t.location, LocalLimit: t.progress.limit.Load(), LocalBytes: t.progress.localBytes.Load(),
		CacheBytes: t.reader.cache.size(), CacheHits: t.reader.cache.hits.Load(), CacheMisses: t.reader.misses.Load(),
		Gets: c.gets.Load(), Puts: c.puts.Load(), Lists: c.lists.Load(), Deletes: c.deletes.Load(), Failures: c.failures.Load(),
		ReadBytes: c.readBytes.Load(), WrittenBytes: c.writtenBytes.Load(),
		Recalling: claimed.recalling, Released: claimed.released, Outage: t.Outage(),
	}
	if problem := t.progress.problem.Load(); problem != nil && s.Outage == nil {
		s.Problem = *problem
	}
	s.RemoteTables, s.RemoteBytes, s.StubBytes = t.fs.stubTotals()
	return s
}
