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
	Bytes   int64  // of all rows of living keys that this node stores, uncompressed; 0: no bound
	Policy  string // Redis's maxmemory-policy
	Samples int    // maxmemory-samples: so many keys are looked at for each that is let go
}

// evictor keeps the data within the bound. The zero evictor has none.
type evictor struct {
	bound   atomic.Pointer[Bound]
	changed chan struct{}              // wakes keepBound
	uses    atomic.Pointer[evict.Uses] // nil: nobody asks when keys were used
	bytes   atomic.Int64               // the last estimate
	soon    atomic.Int64               // new keys that may come before the size is looked at again
	most    atomic.Int64               // new keys that may come before writes wait
	ahead   atomic.Bool                // so many have come: writes wait
	room    room                       // lets them wait
	full    atomic.Bool
	evicted atomic.Int64
	tell    atomic.Pointer[func(object.KeyRef)]

	// Of keepBound alone:
	size     evict.Size
	walk     walk
	all, own spread    // of all keys here, and of those whose primary this node is
	spread   time.Time // when that was found out
	measured time.Time // when the last sample was taken
}

const (
	// A sample is taken every boundEvery, or every boundIdle while there is less than half of what is allowed. In between the keys are
	// counted, which costs next to nothing: every boundSoon, or every boundEvery.
	boundIdle  = 500 * time.Millisecond
	boundEvery = 50 * time.Millisecond
	boundSoon  = 10 * time.Millisecond
	boundRetry = time.Second // after an error, such as a node that has just died
	// A sample is a few runs of keys that follow each other: finding the first costs as much as reading the others.
	sampleRuns = 4
	runKeys    = 64
	// largePart: a key with one part of so many of the bound is known by name.
	largePart = 256
	// soonPart: as many new keys as make up one part of so many of the bound have the size looked at again at once.
	soonPart = 256
	// aheadPart: writes wait while there is more than the bound by one part of so many of it, but not for longer than aheadWait.
	aheadPart = 64
	aheadWait = 200 * time.Millisecond
)

// cameNew counts a new key.
func (e *evictor) cameNew() {
	if e.soon.Add(-1) == 0 {
		poke(e.changed)
	}
	if e.most.Add(-1) == 0 {
		e.ahead.Store(true)
		poke(e.changed)
	}
}

// allow sets how many new keys may come before the size is looked at again, and before writes wait. Those that wait go on if there is room.
func (e *evictor) allow(b *Bound, bytes int64, waits bool) {
	mean := max(1, e.size.Mean())
	soon, most := int64(math.MaxInt64), int64(math.MaxInt64)
	if waits {
		most = int64(float64(b.Bytes+b.Bytes/aheadPart-bytes) / mean)
	}
	if b.Bytes > 0 {
		soon = 1 + int64(float64(b.Bytes)/soonPart/mean)
	}
	e.soon.Store(soon)
	e.most.Store(most)
	e.ahead.Store(most <= 0)
	if most > 0 {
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
	n.evictor.bound.Store(&b)
	poke(n.evictor.changed)
}

// Full reports that there is more data than the bound allows, and that none can be let go: writes that need room are to be refused.
func (n *Node) Full() bool { return n.evictor.full.Load() }

// DataBytes returns about how many bytes the rows of living keys have, uncompressed; 0 where there is no bound.
func (n *Node) DataBytes() int64 { return n.evictor.bytes.Load() }

// EvictedKeys returns how many keys this node has let go because of the bound.
func (n *Node) EvictedKeys() int64 { return n.evictor.evicted.Load() }

// TellEvicted sets who is told of keys that are let go. It is called with a mutex held and must not wait.
func (n *Node) TellEvicted(tell func(object.KeyRef)) { n.evictor.tell.Store(&tell) }

// ticksOf returns a time in the ticks of evict.Uses.
func ticksOf(t object.HLC) int64 { return t.Millis() / evict.Tick }

// keepBound looks at the size again and again, and lets keys go while there is too much.
func (n *Node) keepBound(ctx context.Context) {
	e := &n.evictor
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var again <-chan time.Time
		if b := e.bound.Load(); b != nil && b.Bytes > 0 {
			pause, err := n.keepWithin(ctx, b)
			if err != nil && ctx.Err() == nil {
				n.log.Error("the data is not kept within maxmemory", "error", err)
				e.allow(b, 0, false)
				pause = boundRetry
			}
			timer.Reset(pause)
			again = timer.C
		} else {
			e.uses.Store(nil)
			e.full.Store(false)
			e.bytes.Store(0)
			e.size, e.walk = evict.Size{}, walk{}
			e.allow(&Bound{}, 0, false)
		}
		select {
		case <-ctx.Done():
			return
		case <-e.changed:
		case <-again:
		}
	}
}

// keepWithin estimates the size, and lets as many keys go as it takes.
func (n *Node) keepWithin(ctx context.Context, b *Bound) (pause time.Duration, err error) {
	e := &n.evictor
	if n.counts.missing.Load() > 0 {
		return boundEvery, nil // nobody knows how many keys there are
	}
	policy := evict.ParsePolicy(b.Policy)
	sample, count := boundEvery, boundSoon
	if e.bytes.Load() < b.Bytes/2 {
		sample, count = boundIdle, boundEvery
	}
	if now := time.Now(); now.Sub(e.measured) >= sample {
		if err := n.measure(b, policy); err != nil {
			return 0, err
		}
		e.measured = now
	}
	bytes := e.size.Bytes(n.storedKeys())
	e.bytes.Store(bytes)
	e.allow(b, bytes, policy != evict.None)
	over := bytes - b.Bytes
	if over <= 0 || policy == evict.None {
		e.full.Store(over > 0)
		return count, nil
	}
	// Every replica has too much, and each lets the keys go whose primary it is.
	over = int64(float64(over) * float64(e.own.keys()) / float64(max(1, e.all.keys())))
	none, begun := false, time.Now()
	for over > 0 && !none && ctx.Err() == nil && time.Since(begun) < boundEvery {
		freed, err := n.letGo(policy, b.Samples, over)
		if err != nil {
			return 0, err
		}
		over, none = over-freed, freed == 0
		e.allow(b, e.size.Bytes(n.storedKeys()), true)
	}
	if none && time.Since(e.spread) > boundEvery { // there may be keys where there were none
		e.spread, e.measured = time.Time{}, time.Time{}
		return boundSoon, nil
	}
	full := none && e.size.Bytes(n.storedKeys()) > b.Bytes
	if e.full.Store(full); full {
		e.allow(b, 0, false) // writes are refused, and need not wait
	}
	return boundSoon, nil
}

func (n *Node) storedKeys() (keys int64) {
	for db := range n.counts.keys {
		keys += n.counts.keys[db].Load()
	}
	return keys
}

// keepUses has the uses of keys noted as the policy needs them.
func (n *Node) keepUses(p evict.Policy, keys int64) {
	uses := n.evictor.uses.Load()
	switch {
	case !p.Recent() && !p.Frequent():
		n.evictor.uses.Store(nil)
	case uses == nil || uses.Frequent() != p.Frequent():
		n.evictor.uses.Store(evict.NewUses(keys, p.Frequent()))
	case uses.Small(keys):
		n.evictor.uses.Store(uses.Grown())
	}
}

// measure finds out where the keys are, samples some, and goes on looking for large ones.
func (n *Node) measure(b *Bound, policy evict.Policy) error {
	e := &n.evictor
	if now := time.Now(); now.Sub(e.spread) >= boundIdle || e.all.keys() == 0 {
		e.spread = now
		e.all.fill(n, false)
		e.own.fill(n, !n.alone.Load())
	}
	n.keepUses(policy, e.all.keys())
	e.size.Large = max(b.Bytes/largePart, 1)
	if e.all.keys() == 0 {
		return nil
	}
	for range sampleRuns {
		keys, err := n.draw(&e.all, runKeys)
		if err != nil {
			return err
		}
		for i := range keys {
			e.size.Sampled(keys[i].key, keys[i].bytes)
		}
	}
	e.size.Fade()
	return n.findLarge()
}
