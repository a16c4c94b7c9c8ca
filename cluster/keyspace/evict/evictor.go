package evict

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

// Limit is how much data a node keeps, and what it does when there is more.
type Limit struct {
	Bytes   int64  // maxmemory; 0: no limit
	Policy  string // maxmemory-policy
	Samples int    // maxmemory-samples: so many keys are sampled for each evicted key
}

// Node is the node whose keys are evicted. Only Evictor.Run calls it.
type Node interface {
	// IsPrimary reports whether the node is the primary of a slot now.
	IsPrimary(slot object.Slot) bool
	// Tombstones returns up to which stamp each database is flushed in a slot.
	Tombstones(slot object.Slot) object.DBStamps
	// Remove deletes the victims that qualify as DEL does, until it has freed some bytes, and fills in their results. It calls Evictor.Evicted
	// for each live key that it has deleted.
	Remove(victims []Victim, bytes int64)
	// RemoveExpired removes some expired keys and fields if their removal is overdue. It returns an estimate of the freed bytes.
	RemoveExpired() int64
}

// Options connect an Evictor to its node.
type Options struct {
	Node              Node
	Counts            *keyspace.Counts
	Rows              keyspace.Scanner
	SlotsPerPartition int
	Now               func() object.HLC
	Logger            *slog.Logger
	Secret            object.Secret
	Cluster           Cluster
	// Disk lets a filling disk cause eviction. It is nil on a node with a tier, which frees the disk by itself.
	Disk Disk
	// MayEvict reports whether a key can be evicted while replicas are down. It is asked only after evictions have failed.
	MayEvict func(object.RowKey) bool
	// Workers is how many goroutines Node.Remove can use. A batch has up to WorkerKeys victims for each. 0: one.
	Workers int
	// UsesBytes limits the table of uses. 0: 256 MB.
	UsesBytes int64
	// NameBytes limits the names that are kept for sampling, of keys with and without an expiry each. At the limit, a partition that adds a
	// name loses all its names, and is sampled from the store. 0: 12 MB.
	NameBytes int64
	// Exempt returns the databases whose keys neither count nor are evicted. Any goroutine may call it.
	Exempt func() object.DBSet
}

// WorkerKeys is how many keys one worker evicts at once.
const WorkerKeys = 64

func (o *Options) maxBatch() int { return max(o.Workers, 1) * WorkerKeys }

// bytes returns the size of the data that the limit applies to.
func (o *Options) bytes() int64 { return o.Counts.BytesOutside(o.Exempt()) }

// hasKeys reports whether a database has keys that the limit applies to.
func (o *Options) hasKeys(db uint8) bool { return o.Counts.Keys(db) > 0 && !o.Exempt().Has(db) }

// spares reports whether the engine key of a row is in an exempt database.
func (o *Options) spares(key []byte) bool {
	_, db, _ := object.ParseScanKey(key)
	return o.Exempt().Has(db)
}

// Evictor keeps the data within the limit. Its methods may be called concurrently, and with a partition's mutex held, except Run and Throttle.
type Evictor struct {
	// Every operation reads these fields, so they share a cache line.
	uses   atomic.Pointer[Uses] // nil: the policy does not ask when keys were used
	limit  atomic.Pointer[parsedLimit]
	wakeAt atomic.Int64 // a write that leaves more bytes wakes Run; 0: none does
	waitAt atomic.Int64 // a write that leaves more bytes sets behind; 0: none does
	behind atomic.Bool  // clients write faster than keys are evicted
	stuck  atomic.Bool  // the policy finds no key to evict, or evictions keep failing
	disk   diskWatch

	o       Options
	relay   *relay
	wake    chan struct{}
	evicted atomic.Int64

	// Used by Run only:
	own    sampler   // of the keys whose primary this node is
	ownAt  time.Time // when it was filled
	others sampler   // of the keys that have another primary

	allowed  allowance
	refuseAt int64     // while evictions fail, the node is stuck above so many bytes; 0: they do not fail
	choosy   bool      // failedAt is recent
	failedAt time.Time // of the last error that was logged

	mu       sync.Mutex
	caughtUp chan struct{} // closed and replaced whenever behind is cleared
}

type parsedLimit struct {
	Limit
	policy Policy
}

// above returns the limit plus the fraction 1/part of it.
func (l *parsedLimit) above(part int64) int64 { return above(l.Bytes, part) }

const (
	idlePause  = 500 * time.Millisecond // between checks while the data is within the limit
	passPause  = 30 * time.Millisecond  // between passes that evict, so that each has a batch of keys to do
	passLength = 50 * time.Millisecond  // a pass evicts for no longer, and then reads the limit again
	errorPause = 100 * time.Millisecond // after an error, such as a node that has just died
	// failureMemory is for how long after an error no other is logged, and samples are checked with Options.MayEvict.
	failureMemory = 10 * time.Second
)

// New returns an Evictor without a limit.
func New(o Options) *Evictor {
	e := &Evictor{o: o, relay: newRelay(o.Cluster), wake: make(chan struct{}, 1), caughtUp: make(chan struct{})}
	e.own, e.others = sampler{o: &e.o, primary: true}, sampler{o: &e.o}
	e.disk.o = &e.o
	return e
}

// SetLimit changes the limit.
func (e *Evictor) SetLimit(limit Limit) {
	l := &parsedLimit{limit, ParsePolicy(limit.Policy)}
	e.limit.Store(l)
	e.stuck.Store(false)
	e.fitUses(l)
	e.own.fitNames(l)
	e.Wake()
}

// MaxBytes returns Limit.Bytes.
func (e *Evictor) MaxBytes() int64 {
	if l := e.limit.Load(); l != nil {
		return l.Bytes
	}
	return 0
}

// Policy returns the policy in force.
func (e *Evictor) Policy() Policy {
	if l := e.limit.Load(); l != nil {
		return l.policy
	}
	return None
}

// Full reports that the data exceeds the limit and that nothing can be evicted. Writes that add data must be refused then.
func (e *Evictor) Full() bool {
	l := e.limit.Load()
	return l != nil && l.Bytes > 0 && (l.policy == None || e.stuck.Load()) && e.o.bytes() > l.Bytes
}

// Count returns how many keys this node has evicted.
func (e *Evictor) Count() int64 { return e.evicted.Load() }

// Evicted counts a key that Node.Delete has deleted.
func (e *Evictor) Evicted() { e.evicted.Add(1) }

// Wake makes Run check the limit now.
func (e *Evictor) Wake() {
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

// Resized must be called after each write that changes the size of the data, with the new size.
func (e *Evictor) Resized(bytes int64) {
	if !e.o.Exempt().Empty() {
		bytes = e.o.bytes()
	}
	if at := e.wakeAt.Load(); at == 0 || bytes <= at {
		return
	}
	if at := e.waitAt.Load(); at != 0 && bytes > at {
		e.behind.Store(true)
	}
	e.Wake()
}

// Behind reports whether clients write faster than keys are evicted, or than their disk space returns. A client that has written must call Throttle then.
func (e *Evictor) Behind() bool { return e.behind.Load() || e.disk.short() }

// Throttle waits until eviction has caught up, for 200 ms at most. It waits up to 2 s more for disk space.
func (e *Evictor) Throttle() {
	e.disk.await()
	timer := time.NewTimer(maxThrottle)
	defer timer.Stop()
	for {
		e.mu.Lock()
		caughtUp := e.caughtUp // before the check below, so that no signal is missed
		e.mu.Unlock()
		if !e.behind.Load() {
			return
		}
		select {
		case <-caughtUp:
		case <-timer.C:
			return
		}
	}
}

// setThresholds sets above which sizes writes wake Run and are throttled; 0 for never. It releases throttled writes if the data is within waitAt.
func (e *Evictor) setThresholds(wakeAt, waitAt int64) {
	e.wakeAt.Store(wakeAt)
	e.waitAt.Store(waitAt)
	behind := waitAt != 0 && e.o.bytes() > waitAt
	if e.behind.Store(behind); !behind {
		e.mu.Lock()
		defer e.mu.Unlock()
		close(e.caughtUp)
		e.caughtUp = make(chan struct{})
	}
}

// Run evicts keys whenever there is too much data, until ctx ends.
func (e *Evictor) Run(ctx context.Context) {
	var aging sync.WaitGroup
	defer aging.Wait()
	aging.Go(func() { e.ageUses(ctx) })
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var again <-chan time.Time
		if l := e.limit.Load(); l != nil {
			e.fitUses(l)
			pause, err := e.pass(ctx, l)
			if err != nil && ctx.Err() == nil {
				e.failed(err)
				pause = max(pause, errorPause)
			}
			if e.o.Disk != nil {
				pause = min(pause, diskPause)
			}
			if l.policy != None {
				timer.Reset(pause)
				again = timer.C
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-e.wake:
		case <-again:
		}
	}
}

// failed handles a pass that could not evict. Writers do not wait for such a node, but it refuses them once the data has grown too far.
func (e *Evictor) failed(err error) {
	if !e.choosy {
		e.failedAt, e.own.pool = time.Now(), newPool(e.own.pool.policy, e.o.maxBatch())
		e.o.Logger.Error("the data is not kept within maxmemory", "error", err)
	}
	if e.refuseAt == 0 {
		e.refuseAt = e.allowed.above(excessPart)
	}
	e.stuck.Store(e.o.bytes() > e.refuseAt)
	e.setThresholds(0, 0)
}

var errNoneAdmitted = errors.New("the keys to evict lack a majority of their replicas")

// admits reports whether a sampled key may become a victim. Idle keys that cannot be evicted would otherwise take the place of all others.
func (e *Evictor) admits(key []byte) bool {
	if !e.choosy {
		return true
	}
	rk, err := object.ParseRowKey(key)
	return err == nil && e.o.MayEvict(rk)
}

// target returns the size to which the data is evicted now: the lower of maxmemory and the disk's limit; 0 for none.
// Without maxmemory the node is no cache, whatever its policy: a database may have an LFU policy only for OBJECT FREQ.
func (e *Evictor) target(l *parsedLimit) int64 {
	evicts := l.Bytes > 0 && l.policy != None && e.o.Counts.Complete() // keys are sampled by their counts
	switch disk := e.disk.follow(evicts); {
	case !evicts:
		return 0
	case disk > 0:
		return min(disk, l.Bytes)
	}
	return l.Bytes
}

// pass evicts for a while. It returns when the next pass is due, unless a write asks for it earlier.
func (e *Evictor) pass(ctx context.Context, l *parsedLimit) (pause time.Duration, err error) {
	limit, begun := e.target(l), time.Now()
	if limit == 0 {
		e.allowed, e.refuseAt = allowance{}, 0
		e.setThresholds(0, 0)
		return idlePause, nil
	}
	e.choosy = begun.Sub(e.failedAt) < failureMemory
	e.allowed.follow(limit, e.o.bytes(), begun)
	wakeAt := above(limit, wakePart)
	switch {
	case e.o.bytes() <= limit:
		e.progressed(limit)
		return idlePause, nil
	case e.refuseAt != 0: // the last pass has failed, and this one may wait for a timeout
	case e.stuck.Load():
		e.setThresholds(wakeAt, 0)
	default:
		e.setThresholds(wakeAt, e.allowed.bytes())
	}
	fresh := begun.Sub(e.ownAt) >= idlePause || e.own.keys() == 0
	if fresh {
		e.ownAt = begun
		e.own.fill()
	}
	// Every replica has too much, and each evicts the keys whose primary it is.
	over := 1 + int64(float64(e.o.bytes()-limit-1)*e.own.share)
	for over > 0 && e.o.bytes() > limit && ctx.Err() == nil && time.Since(begun) < passLength {
		freed, err := e.evictBatch(l.policy, l.Samples, over)
		switch {
		case err != nil:
			return 0, err
		case freed == 0 && !fresh: // there may be keys where there were none
			e.ownAt = time.Time{}
			return 0, nil
		case freed == 0 && e.choosy && e.own.eligible(l.policy).keys > 0:
			return time.Second, errNoneAdmitted // the search was long
		case freed == 0:
			evictable, err := e.othersCanEvict(l)
			e.stuck.Store(!evictable)
			e.setThresholds(0, 0) // waiting for this node would not help a write
			return passLength, err
		}
		over -= freed
		e.allowed.evicted(freed)
		e.progressed(wakeAt)
	}
	return passPause, nil
}

// progressed records that eviction works or has nothing to do, and releases the writers if the data is within the allowance.
func (e *Evictor) progressed(wakeAt int64) {
	e.refuseAt = 0
	e.stuck.Store(false)
	e.setThresholds(wakeAt, e.allowed.bytes())
	if !e.behind.Load() {
		e.allowed.withinAt = time.Now()
	}
}
