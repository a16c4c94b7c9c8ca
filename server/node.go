package server

import (
	"errors"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/engine/object"
)

// Node is what the server needs of a cluster's node. Its methods may be called concurrently. A node must also have the methods of
// Keyspace or, if it is alone on its ring, those of ownKeyspace.
type Node interface {
	evictor
	keyCounter
	ttlSampler
	keyWatcher
	peers

	// Start runs a call as far as possible without waiting; Finish waits until the calls may be answered. In between a call
	// belongs to the node, which may evaluate its operation and take its reply on any goroutine.
	Start(c *cluster.Call)
	Finish(cs []*cluster.Call)
	// StartJoint and FinishAll are the same for operations on keys in several slots. They work only while the node is alone on
	// its ring.
	StartJoint(j *cluster.Joint)
	FinishAll(cs []*cluster.Call, js []*cluster.Joint)
	// Prefetch is a hint of which keys the next calls have.
	Prefetch(u *cluster.Upcoming)

	// Wait returns a waiter for writes of some keys.
	Wait(keys []object.KeyRef, of object.Type, slot func(key object.KeyRef) object.Slot) *cluster.Waiter

	// StoodStill reports whether the node has just been paused for so long that clients may have given up.
	StoodStill() bool

	// Present returns the wall clock's reading, for calls that start right after.
	Present() object.HLC
	// NowMillis returns the node's clock, in ms since the Unix epoch.
	NowMillis() int64
	// Time returns the monotonic clock that the deadlines of calls refer to.
	Time() cluster.Time
	Identity() (object.NodeID, object.Incarnation)

	// KeyInfo asks every member of the ring what it holds of a key. The reports of replicas come first, in the order of the
	// preference list. It waits as long as an operation may take.
	KeyInfo(key object.KeyRef, slot object.Slot) []cluster.KeyReport

	// SlotSize and SlotKeys cover the keys of database 0 that this node stores.
	SlotSize(slot object.Slot) (int64, error)
	SlotKeys(slot object.Slot, max int) ([][]byte, error)
}

// evictor keeps the node's data within maxmemory.
type evictor interface {
	SetBound(cluster.Bound)
	// Full reports whether commands that need more space must be refused.
	Full() bool
	EvictedKeys() int64
	TellEvicted(func(object.KeyRef))
}

// keyCounter has the node's figures for INFO, MEMORY and metrics.
type keyCounter interface {
	Keyspace() [object.DBCount]cluster.DatabaseInfo
	DataBytes() int64
	ExpiredKeys() int64
}

// keyWatcher reports changes of keys, for keyspace notifications and CLIENT TRACKING.
type keyWatcher interface {
	WatchExpiry(cluster.ExpiryWatch)
	WatchRows(cluster.RowWatch)
}

// peers reaches the other nodes of the cluster.
type peers interface {
	PubSub() *pubsub.Exchange
	// AskAll sends a question to all live members, and returns the answers that arrive in time.
	AskAll(q ask.Question, body []byte) [][]byte
	// Heard reports whether the other nodes still send their writes to this node.
	Heard() bool
}

// Keyspace has the operations on all keys.
type Keyspace interface {
	// Scan continues from cursor and calls fn for about count living keys; next is 0 at the end. name is valid during fn.
	Scan(scope cluster.Scope, db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error)
	// Keys calls fn for every living key until fn returns false. name is valid during fn.
	Keys(scope cluster.Scope, db uint8, fn func(name []byte) bool) error
	RandomKey(scope cluster.Scope, db uint8) (name []byte, ok bool, err error)
	// Size returns how many keys db has. Expired keys count until they are removed.
	Size(scope cluster.Scope, db uint8) (int64, error)
	// Flush removes all keys of db, or of all databases if db is -1. It is a write at the given level.
	Flush(scope cluster.Scope, db int, level cluster.Level) error
}

// ownKeyspace is Keyspace for a node that is alone and so has all slots.
type ownKeyspace interface {
	Scan(db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error)
	Keys(db uint8, fn func(name []byte) bool) error
	RandomKey(db uint8) (name []byte, ok bool, err error)
	Size(db uint8) (int64, error)
	Flush(db int) error
}

// keyspaceOf returns the keyspace of a node.
func keyspaceOf(n Node) (Keyspace, error) {
	switch k := n.(type) {
	case Keyspace:
		return k, nil
	case ownKeyspace:
		return alone{k}, nil
	}
	return nil, errors.New("server: the node has no operations on the whole keyspace")
}

// alone makes a Keyspace of an ownKeyspace. On a ring of one node both scopes are the same.
type alone struct{ own ownKeyspace }

func (a alone) Scan(_ cluster.Scope, db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (uint64, error) {
	return a.own.Scan(db, cursor, count, fn)
}

func (a alone) Keys(_ cluster.Scope, db uint8, fn func(name []byte) bool) error {
	return a.own.Keys(db, fn)
}

func (a alone) RandomKey(_ cluster.Scope, db uint8) ([]byte, bool, error) { return a.own.RandomKey(db) }

func (a alone) Size(_ cluster.Scope, db uint8) (int64, error) { return a.own.Size(db) }

func (a alone) Flush(_ cluster.Scope, db int, _ cluster.Level) error { return a.own.Flush(db) }

// scope returns the keys that a connection sees: in cluster mode those that this node is the primary of, otherwise all.
func (f mode) scope() cluster.Scope {
	if f == clusterMode {
		return cluster.ScopeOwn
	}
	return cluster.ScopeAll
}
