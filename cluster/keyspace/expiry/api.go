package expiry

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// Expirer is the part of a Sweeper that the server uses: counters, notifications and the delay of writers.
type Expirer struct {
	levels *Levels
	delays *Delays

	removals atomic.Pointer[func(Removal)]
	count    atomic.Int64
	lag      atomic.Int64 // a time.Duration
}

// Removal describes a write by which a node has removed a key or some of its fields.
type Removal struct {
	Key   object.KeyRef
	Cause Cause
	Order object.WriteOrder
}

// Cause is the reason for a Removal.
type Cause uint8

// The causes.
const (
	KeyExpired Cause = iota
	KeyEvicted
	FieldsExpired
	LastFieldsExpired // the hash is gone with them
)

// NotifyRemovals sets the function that gets the expiries and evictions. Only a key's primary calls it, when it has stored the removal.
// fn is called with a partition's mutex held, and must not wait.
func (e *Expirer) NotifyRemovals(fn func(Removal)) { e.removals.Store(&fn) }

// Count returns how many expired keys were removed since the start.
func (e *Expirer) Count() int64 { return e.count.Load() }

// Lag returns the age of the oldest expiry that the sweep has not reached, among the keys whose primary is this node.
func (e *Expirer) Lag() time.Duration { return time.Duration(e.lag.Load()) }

// Delay returns how long a client must wait after cluster.Node.Finish for each expiry that it has set. It is 0 unless clients set expiries faster than
// some member removes them.
func (e *Expirer) Delay() time.Duration { return e.delays.longest() }

// Delays reports whether Delay applies to a slot, because the sweep of one of its replicas is behind.
func (e *Expirer) Delays(slot object.Slot) bool { return e.delays.cover(slot) }

// HasLifetime reports whether a key expires even if it is written without an expiry. See local.KeyRules.Lifetime.
func (e *Expirer) HasLifetime(name []byte) bool { return e.levels.hasLifetime(name) }
