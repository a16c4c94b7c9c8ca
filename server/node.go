package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/turn"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/outbox"
	"github.com/rondokv/rondo/server/internal/executor"
	"github.com/rondokv/rondo/server/internal/tracking"
)

// Node is what the server needs of a cluster's node. Its methods may be called concurrently.
type Node interface {
	ttlSampler
	peers

	// Start runs a call as far as possible without waiting; Finish waits until the calls may be answered. In between a call
	// belongs to the node, which may evaluate its operation and take its reply on any goroutine.
	Start(c *cluster.Call)
	Finish(cs []*cluster.Call)
	// Prefetch is a hint of which keys the next calls have.
	Prefetch(u *cluster.Upcoming)

	// Evictor returns the part of the node that keeps its data within maxmemory.
	Evictor() *evict.Evictor
	// Expirer returns the part of the node that removes expired keys and fields.
	Expirer() *cluster.Expirer
	// DataBytes returns the size of the node's keys, which maxmemory limits.
	DataBytes() int64
	// WatchRows sets who is notified of changed keys, for CLIENT TRACKING.
	WatchRows(cluster.RowWatch)

	// Wait returns a waiter for writes of some keys.
	Wait(keys []object.KeyRef, what turn.For, slot func(key object.KeyRef) object.Slot) *cluster.Waiter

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

	// Flush removes all keys of db, or of all databases if db is -1. It is a write at the given level.
	Flush(scope keyspace.Scope, db int, level cluster.Level) error
}

var _ tracking.Cluster = (*cluster.Node)(nil)

// outboxOf returns the outbox of a node; nil if it has none.
func outboxOf(n Node) *outbox.Outbox {
	if n, ok := n.(interface{ Outbox() *outbox.Outbox }); ok {
		return n.Outbox()
	}
	return nil
}

// ttlSampler reports the TTLs of a few keys, starting at a slot.
type ttlSampler interface {
	SampleTTLs(from object.Slot, limit int, fn func(db uint8, ttl int64)) error
}

// peers reaches the other nodes of the cluster.
type peers interface {
	PubSub() *pubsub.Exchange
	// AskAll sends a question to all live members, and returns the answers that arrive in time.
	AskAll(q ask.Question, body []byte) [][]byte
	// Heard reports whether the other nodes still send their writes to this node.
	Heard() bool
}

// Keyspace counts and lists keys. Package keyspace implements it.
type Keyspace interface {
	// Scan continues from cursor and calls fn for about count living keys; next is 0 at the end. name is valid during fn.
	Scan(scope keyspace.Scope, db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error)
	// Keys calls fn for every living key until fn returns false. name is valid during fn.
	Keys(scope keyspace.Scope, db uint8, fn func(name []byte) bool) error
	// List begins a listing of all keys of the ring, for an export.
	List(db uint8, level cluster.Level, slotOf func(object.KeyRef) object.Slot) *keyspace.Listing
	RandomKey(scope keyspace.Scope, db uint8) (name []byte, ok bool, err error)
	// Size returns how many keys db has. Expired keys count until they are removed.
	Size(scope keyspace.Scope, db uint8) (int64, error)

	// SlotSize, SlotKeys and Databases cover the keys that this node stores, the first two in database 0.
	SlotSize(slot object.Slot) (int64, error)
	SlotKeys(slot object.Slot, max int) ([][]byte, error)
	Databases() [object.DBCount]keyspace.Database
}

// scope returns the keys that a connection sees: in cluster mode the slots that its map gives to this node, otherwise all. So a client
// that visits each node of its map covers each key once.
func (f mode) scope(x *executor.Executor) keyspace.Scope {
	switch {
	case f != clusterMode:
		return keyspace.All
	case x.SlotMap(x.Topology) != x.Topology:
		return keyspace.OwnInDatacenter
	}
	return keyspace.Own
}
