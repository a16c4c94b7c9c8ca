package cluster

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/engine/object"
)

// Bound is how much data a node keeps, and what it does when there is more.
type Bound struct {
	Bytes   int64  // compared with Node.DataBytes; 0: no bound
	Policy  string // Redis's maxmemory-policy
	Samples int    // maxmemory-samples: so many keys are looked at for each that is let go
}

// evictor keeps the data within the bound. The zero evictor has none.
type evictor struct {
	limit   atomic.Pointer[limit]
	changed chan struct{}              // wakes keepBound
	uses    atomic.Pointer[evict.Uses] // nil: nobody asks when keys were used
	wakeAt  atomic.Int64               // a write that leaves more bytes wakes keepBound; 0: none does
	waitAt  atomic.Int64               // a write that leaves more bytes sets ahead; 0: none does
	ahead   atomic.Bool                // clients write faster than keys are evicted, so they wait
	room    room                       // lets them wait
	stuck   atomic.Bool                // the policy finds no key to evict
	evicted atomic.Int64
	tell    atomic.Pointer[func(object.KeyRef)]

	// Of keepBound alone:
	own    spread    // of the keys whose primary this node is
	spread time.Time // when that was found out
}

// limit is a Bound with its policy parsed.
type limit struct {
	Bound
	policy evict.Policy
}

const (
	boundIdle  = 500 * time.Millisecond // between checks while the data is within the bound
	boundSoon  = 10 * time.Millisecond  // between passes that evict, so that each has a batch of keys to do
	boundPass  = 50 * time.Millisecond  // a pass evicts for no longer, and then reads the bound again
	boundRetry = time.Second            // after an error, such as a node that has just died
	// runKeys is how many keys that follow each other are drawn at once: finding the first costs as much as reading the others.
	runKeys = 64
	// soonPart: the next pass begins at once when the data exceeds the bound by one part of so many of it.
	soonPart = 256
	// aheadPart: writes wait while there is more than the bound by one part of so many of it, but not for longer than aheadWait.
	aheadPart = 64
	aheadWait = 200 * time.Millisecond
)

// notice is called after each write that changes the size of the data.
func (e *evictor) notice(bytes int64) {
	if at := e.wakeAt.Load(); at == 0 || bytes <= at {
		return
	}
	if at := e.waitAt.Load(); at != 0 && bytes > at {
		e.ahead.Store(true)
	}
	poke(e.changed)
}

// watch sets above which sizes writes wake keepBound and wait for it, 0 for never. Writes that wait go on if bytes is within that.
func (e *evictor) watch(wakeAt, waitAt, bytes int64) {
	e.wakeAt.Store(wakeAt)
	e.waitAt.Store(waitAt)
	ahead := waitAt != 0 && bytes > waitAt
	if e.ahead.Store(ahead); !ahead {
		e.room.attempted(nil)
	}
}

// awaitEviction holds a client up that has written while clients write faster than keys can be let go.
func (e *evictor) awaitEviction(calls []*Call) {
	if !slices.ContainsFunc(calls, func(c *Call) bool { return c.Write && !c.aside }) {
		return
	}
	timer := time.NewTimer(aheadWait)
	defer timer.Stop()
	for {
		attempt := e.room.attempt() // before the check below, so that no attempt is missed
		if !e.ahead.Load() {
			return
		}
		select {
		case <-attempt:
		case <-timer.C:
			return
		}
	}
}

// SetBound changes the bound.
func (n *Node) SetBound(b Bound) {
	l := &limit{b, evict.ParsePolicy(b.Policy)}
	n.evictor.limit.Store(l)
	n.evictor.stuck.Store(false)
	n.keepUses(l)
	poke(n.evictor.changed)
}

// Full reports that there is more data than the bound allows, and that none can be evicted: writes that add data are to be refused.
func (n *Node) Full() bool {
	l := n.evictor.limit.Load()
	return l != nil && l.Bytes > 0 && (l.policy == evict.None || n.evictor.stuck.Load()) && n.DataBytes() > l.Bytes
}

// EvictedKeys returns how many keys this node has let go because of the bound.
func (n *Node) EvictedKeys() int64 { return n.evictor.evicted.Load() }

// TellEvicted sets who is told of keys that are let go. It is called with a mutex held and must not wait.
func (n *Node) TellEvicted(tell func(object.KeyRef)) { n.evictor.tell.Store(&tell) }

// ticksOf returns a time in the ticks of evict.Uses.
func ticksOf(t object.HLC) int64 { return t.Millis() / evict.Tick }

// keepBound evicts keys whenever there is too much data.
func (n *Node) keepBound(ctx context.Context) {
	e := &n.evictor
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var again <-chan time.Time
		if l := e.limit.Load(); l != nil {
			n.keepUses(l)
			pause, err := n.keepWithin(ctx, l)
			if err != nil && ctx.Err() == nil {
				n.log.Error("the data is not kept within maxmemory", "error", err)
				e.watch(0, 0, 0)
				pause = boundRetry
			}
			if l.policy != evict.None {
				timer.Reset(pause)
				again = timer.C
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-e.changed:
		case <-again:
		}
	}
}

// keepWithin is one pass of keepBound. It returns when the next is due, unless a write asks for it earlier.
func (n *Node) keepWithin(ctx context.Context, l *limit) (pause time.Duration, err error) {
	e := &n.evictor
	if l.Bytes <= 0 || l.policy == evict.None || !n.counts.Complete() { // keys are drawn by their counts
		e.watch(0, 0, 0)
		return boundIdle, nil
	}
	wakeAt, waitAt := l.above(soonPart), l.above(aheadPart)
	if n.DataBytes() <= l.Bytes {
		e.stuck.Store(false)
		e.watch(l.Bytes, waitAt, n.DataBytes())
		return boundIdle, nil
	}
	e.watch(wakeAt, waitAt*int64(one(!e.stuck.Load())), n.DataBytes())
	begun := time.Now()
	fresh := begun.Sub(e.spread) >= boundIdle || e.own.keys() == 0
	if fresh {
		e.spread = begun
		e.own.fill(n)
	}
	// Every replica has too much, and each evicts the keys whose primary it is.
	over := 1 + int64(float64(n.DataBytes()-l.Bytes-1)*e.own.share)
	for over > 0 && n.DataBytes() > l.Bytes && ctx.Err() == nil && time.Since(begun) < boundPass {
		freed, err := n.letGo(l.policy, l.Samples, over)
		switch {
		case err != nil:
			return 0, err
		case freed == 0 && !fresh: // there may be keys where there were none
			e.spread = time.Time{}
			return 0, nil
		case freed == 0:
			e.stuck.Store(true)
			e.watch(0, 0, 0) // writes are refused, and need not wait
			return boundPass, nil
		}
		over -= freed
		e.stuck.Store(false)
		e.watch(wakeAt, waitAt, n.DataBytes())
	}
	return boundSoon, nil
}

// above returns the bound and one part of so many of it.
func (l *limit) above(part int64) int64 { return l.Bytes + min(l.Bytes/part, math.MaxInt64-l.Bytes) }

func (n *Node) storedKeys() (keys int64) {
	for db := range uint8(object.DBCount) {
		keys += n.counts.Keys(db)
	}
	return keys
}

// keepUses has the uses of keys noted as the policy needs them. An LFU policy counts them without a bound too, for OBJECT FREQ.
func (n *Node) keepUses(l *limit) {
	uses, keys := n.evictor.uses.Load(), n.storedKeys()
	switch p := l.policy; {
	case !p.Frequent() && (!p.Recent() || l.Bytes <= 0):
		n.evictor.uses.Store(nil)
	case uses == nil || uses.Frequent() != p.Frequent():
		n.evictor.uses.CompareAndSwap(uses, evict.NewUses(keys, p.Frequent()))
	case uses.Small(keys):
		n.evictor.uses.CompareAndSwap(uses, uses.Grown(keys))
	}
}

// frequency returns the LFU counter of a key, as OBJECT FREQ does; false without an LFU policy.
func (n *Node) frequency(key object.KeyRef) (int, bool) {
	uses := n.evictor.uses.Load()
	if uses == nil || !uses.Frequent() {
		return 0, false
	}
	return uses.Counter(useHash(object.AppendRowKey(nil, n.secret, 0, key, nil)), ticksOf(n.clock.Physical())), true
}
