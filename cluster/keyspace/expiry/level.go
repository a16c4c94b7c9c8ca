package expiry

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// weakMemory is for how long after a write below QUORUM the node assumes that its clients use such levels.
	weakMemory = timing.Time(time.Minute)
	// sweepPatience is how long the sweep waits for a majority. A node that has just started or stood still has missed changes of expiries,
	// and finds its peers within that time.
	sweepPatience = timing.Time(5 * time.Second)
	// sweepGap: the wait begins anew if the sweep has not missed a majority for so long.
	sweepGap = timing.Time(2 * time.Second)
)

// Levels chooses the level at which a key is evicted or swept. That is QUORUM while a majority of its replicas is reachable. Otherwise
// it is ONE for the keys of a cache that clients may still write. See "Eviction" in docs/design/node.md.
type Levels struct {
	o         *Options
	weakUntil atomic.Int64 // a timing.Time

	mu                    sync.Mutex // the workers of the sweep share these times
	missedSince, missedAt timing.Time
}

// WeakWrite records that this node runs a client's write below QUORUM.
func (l *Levels) WeakWrite() {
	now := l.o.View.Time()
	if until := timing.Time(l.weakUntil.Load()); until-now < weakMemory/2 { // most writes leave the cache line alone
		l.weakUntil.Store(int64(now + weakMemory))
	}
}

// OfEviction returns the level at which a key is evicted now.
func (l *Levels) OfEviction(k object.RowKey) quorum.Level {
	if l.hasMajority(k.Slot) || !l.mayRemoveAlone(k) {
		return quorum.Quorum
	}
	return quorum.One
}

// MayEvict reports whether the level of a key's eviction can be met.
func (l *Levels) MayEvict(k object.RowKey) bool {
	return l.hasMajority(k.Slot) || l.mayRemoveAlone(k)
}

// OfSweep returns the level at which an expired key or field is removed now.
func (l *Levels) OfSweep(k object.RowKey) quorum.Level {
	if l.hasMajority(k.Slot) || l.missMajority() < sweepPatience || !l.mayRemoveAlone(k) {
		return quorum.Quorum
	}
	return quorum.One
}

// missMajority records that the sweep lacks a majority, and returns for how long it has lacked one.
func (l *Levels) missMajority() timing.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.o.View.Time()
	if l.missedAt == 0 || now-l.missedAt > sweepGap {
		l.missedSince = now
	}
	l.missedAt = now
	return now - l.missedSince
}

func (l *Levels) hasMajority(slot object.Slot) bool {
	if l.o.View.Alone() {
		return true
	}
	if !l.o.View.Clock.Confirmed() { // the node refuses QUORUM
		return false
	}
	replicas, up := l.o.View.Ring().Lookup(ring.Slot(slot)), 0
	for _, id := range replicas {
		if p := l.o.View.Peer(object.NodeID(id)); p.Alive || p.HeldDown {
			up++
		}
	}
	return up >= quorum.Majority(len(replicas))
}

// mayRemoveAlone reports whether a key may be removed without a majority. The removal may then undo a write that this node has missed, such
// as a PERSIST. So the key must belong to a cache, and must not be a lease.
func (l *Levels) mayRemoveAlone(k object.RowKey) bool {
	r, policy, name := l.o.View.Ring(), l.o.Policy(), k.Ref.Name
	replicas := len(r.Lookup(ring.Slot(k.Slot)))
	level := l.o.Rules.WriteLevel(name)
	weakKey := level.Sloppy || !level.Level.ReadsMajority(replicas, r)
	weakClients := l.o.View.Time() < timing.Time(l.weakUntil.Load())
	switch {
	case l.hasLifetime(name): // such a key always expires, and is never written at LINEAR
		return weakKey || weakClients
	case policy == evict.None, level.Level == quorum.Linear, hadLinearWrite(l.o.partitionOf(k.Slot)):
		return false
	}
	// A volatile policy must spare a key whose expiry a majority has removed. Each of two replicas has seen such a write.
	return weakKey || weakClients && (!policy.Volatile() || replicas == 2)
}

func (l *Levels) hasLifetime(name []byte) bool { return l.o.Rules.Lifetime(name) != 0 }

// hadLinearWrite reports whether the partition may hold a lease.
func hadLinearWrite(p Partition) bool {
	p.Mutex().Lock()
	defer p.Mutex().Unlock()
	core, open := p.Core()
	return !open || core.RegisterLost() || core.HadLinearWrite()
}
