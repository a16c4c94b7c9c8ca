package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// weakMemory is for how long after a write below QUORUM the node assumes that its clients use such levels.
	weakMemory = dynamo.Time(time.Minute)
	// sweepPatience is how long the sweep waits for a majority. A node that has just started or stood still has missed changes of expiries,
	// and finds its peers within that time.
	sweepPatience = dynamo.Time(5 * time.Second)
	// sweepGap: the wait begins anew if the sweep has not missed a majority for so long.
	sweepGap = dynamo.Time(2 * time.Second)
)

// removalLevels chooses the level at which a key is evicted or swept. That is QUORUM while a majority of its replicas is reachable. Otherwise
// it is ONE for the keys of a cache that clients may still write. See "Eviction" in docs/design/node.md.
type removalLevels struct {
	view       *view.View
	partitions partitionTable
	policy     func() evict.Policy
	writeLevel func(name []byte) Level         // may be nil
	lifetime   func(name []byte) time.Duration // may be nil

	weakUntil atomic.Int64 // a dynamo.Time

	mu                    sync.Mutex // the workers of the sweep share these times
	missedSince, missedAt dynamo.Time
}

// weakWrite records that this node runs a client's write below QUORUM.
func (l *removalLevels) weakWrite() {
	now := l.view.Time()
	if until := dynamo.Time(l.weakUntil.Load()); until-now < weakMemory/2 { // most writes leave the cache line alone
		l.weakUntil.Store(int64(now + weakMemory))
	}
}

// ofEviction returns the level at which a key is evicted now.
func (l *removalLevels) ofEviction(k object.RowKey) quorum.Level {
	if l.hasMajority(k.Slot) || !l.mayRemoveAlone(k) {
		return quorum.Quorum
	}
	return quorum.One
}

// mayEvict reports whether the level of a key's eviction can be met.
func (l *removalLevels) mayEvict(k object.RowKey) bool {
	return l.hasMajority(k.Slot) || l.mayRemoveAlone(k)
}

// ofSweep returns the level at which an expired key or field is removed now.
func (l *removalLevels) ofSweep(k object.RowKey) quorum.Level {
	if l.hasMajority(k.Slot) || l.missMajority() < sweepPatience || !l.mayRemoveAlone(k) {
		return quorum.Quorum
	}
	return quorum.One
}

// missMajority records that the sweep lacks a majority, and returns for how long it has lacked one.
func (l *removalLevels) missMajority() dynamo.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.view.Time()
	if l.missedAt == 0 || now-l.missedAt > sweepGap {
		l.missedSince = now
	}
	l.missedAt = now
	return now - l.missedSince
}

func (l *removalLevels) hasMajority(slot object.Slot) bool {
	if l.view.Alone() {
		return true
	}
	if !l.view.Clock.Confirmed() { // the node refuses QUORUM
		return false
	}
	replicas, up := l.view.Ring().Lookup(ring.Slot(slot)), 0
	for _, id := range replicas {
		up += one(l.view.Reachable(object.NodeID(id)) || l.view.HeldDown(object.NodeID(id)))
	}
	return up >= quorum.Majority(len(replicas))
}

// mayRemoveAlone reports whether a key may be removed without a majority. The removal may then undo a write that this node has missed, such
// as a PERSIST. So the key must belong to a cache, and must not be a lease.
func (l *removalLevels) mayRemoveAlone(k object.RowKey) bool {
	r, policy, name := l.view.Ring(), l.policy(), k.Ref.Name
	replicas := len(r.Lookup(ring.Slot(k.Slot)))
	level := Level{Level: quorum.Quorum}
	if l.writeLevel != nil {
		level = l.writeLevel(name)
	}
	weakKey := level.Sloppy || !level.Level.ReadsMajority(replicas, r)
	weakClients := l.view.Time() < dynamo.Time(l.weakUntil.Load())
	switch {
	case l.hasLifetime(name): // such a key always expires, and is never written at LINEAR
		return weakKey || weakClients
	case policy == evict.None, level.Level == quorum.Linear, l.partitions.of(k.Slot).hadLinearWrite():
		return false
	}
	// A volatile policy must spare a key whose expiry a majority has removed. Each of two replicas has seen such a write.
	return weakKey || weakClients && (!policy.Volatile() || replicas == 2)
}

func (l *removalLevels) hasLifetime(name []byte) bool {
	return l.lifetime != nil && l.lifetime(name) != 0
}

// hadLinearWrite reports whether the partition may hold a lease.
func (p *partition) hadLinearWrite() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.open.Load() || p.core.RegisterLost() || p.core.HadLinearWrite()
}
