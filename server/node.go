package server

import (
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/snapshot"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/info"
	"github.com/rondokv/rondo/server/tracking"
)

// Node is what the server needs of a cluster's node. Its methods may be called concurrently. See cluster.Node for the contracts.
type Node interface {
	executor.Node
	tracking.Node
	info.Node
	peers

	// Prefetch is a hint of which keys the next calls have.
	Prefetch(u *cluster.Upcoming)
	// FetchAhead is a hint for a node that is Tiered.
	FetchAhead(key object.KeyRef, slot object.Slot)
	Tiered() bool

	// Outbox returns nil if the node has none.
	Outbox() *outbox.Outbox
	// WatchRows sets who is notified of changed keys, for CLIENT TRACKING.
	WatchRows(cluster.RowWatch)

	// Survey is a cheap look at many keys, for a client that waits for them.
	Survey(s cluster.Survey, see func(key int, in *object.Input, v *object.View))
	// Wait returns a waiter for writes of some keys.
	Wait(keys []object.KeyRef, what turn.For, slot func(key object.KeyRef) object.Slot) *cluster.Waiter

	// StoodStill reports whether the node has just been paused for so long that clients may have given up.
	StoodStill() bool

	// WriteStallAt and Lateness steer admission control.
	WriteStallAt(object.Slot) bool
	Lateness() uint64

	// Now reads the clock. Latest returns the clock's latest stamp.
	Now() object.HLC
	Latest() object.HLC
	// SkipClock and MarkBusy serve scripts: see command.Services.
	SkipClock(present object.HLC, readings int) object.HLC
	MarkBusy()

	// KeyInfo asks every member of the ring what it holds of a key. The reports of replicas come first, in the order of the
	// preference list. It waits as long as an operation may take.
	KeyInfo(key object.KeyRef, slot object.Slot) []cluster.KeyReport

	// TakeSnapshot returns all keys as they are now, for an export.
	TakeSnapshot(level quorum.Choice) (*snapshot.Reader, error)

	// Databases returns how many databases clients can select. UsedDatabases also covers higher databases that have keys.
	Databases() int
	UsedDatabases() int
	// Flush removes all keys of db, or of all databases if db is -1. It is a write at the given level.
	Flush(db int, level quorum.Choice) error
}

// peers reaches the other nodes of the cluster.
type peers interface {
	PubSub() *pubsub.Exchange
	// AskAll sends a question to all live members, and returns the answers that arrive in time.
	AskAll(q ask.Question, body []byte) [][]byte
	// SlotMaps carries the questions about the slot maps of clients.
	SlotMaps() *ask.Circular
	// SyncLogs and Silence serve WAITAOF.
	SyncLogs(nodes []object.NodeID, timeout time.Duration) (next func() ([]byte, bool), stop func())
	Silence(of object.NodeID) time.Duration
}

// Keyspace counts and lists keys. Package keyspace implements it.
type Keyspace interface {
	// At returns the keys that a client reads at a level.
	At(level quorum.Choice, client keyspace.Client) keyspace.Reader
	// List begins a listing of all keys of the ring, for an export.
	List(db uint8, level quorum.Choice, slotOf func(object.KeyRef) object.Slot) *keyspace.Listing
	// Databases covers the keys that this node stores, and DatabasesAnywhere also knows the databases of other nodes.
	Databases() [object.DBCount]keyspace.Database
	DatabasesAnywhere() [object.DBCount]keyspace.Database
}

// scope returns the keys that a connection lists: in cluster mode the slots that its map gives to this node, otherwise all. So a client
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
