package info

import (
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/quota"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/server/stats"
	"github.com/rondokv/rondo/server/tracking"
)

// Sources are the parts of a node that a Reporter reads, from any goroutine.
type Sources struct {
	Program Program

	Node     Node
	Keys     Keyspace
	Topology topology.Source
	Store    Store

	Conns   *conn.Group
	Clients Clients
	Hub     *push.Hub
	Tracker *tracking.Tracker
	Scripts *script.Engine

	Totals   *stats.Counters
	Levels   *stats.Levels
	Commands []Command
	// Admission describes the commands that run, and the commands that wait to begin.
	Admission func() admission.Stats
	// ClientMemory returns the figures of maxmemory-clients.
	ClientMemory func() quota.Usage

	// Config returns the settings as CONFIG GET shows them.
	Config Fields
	// Replication returns more lines for the section Ring. It may lock partitions.
	Replication Fields
}

// Program describes the running program.
type Program struct {
	Version      string
	RedisVersion string // the version that clients are given
	Commit       string // in hex; empty if it is unknown
	Modified     bool   // the build had uncommitted changes
	ConfigFile   string
}

// Node is the part of a cluster's node that has figures.
type Node interface {
	ttlSampler
	Identity() (object.NodeID, object.Incarnation)
	DataBytes() int64
	Expirer() *expiry.Expirer
	Evictor() *evict.Evictor
}

// Keyspace counts the keys that this node stores.
type Keyspace interface {
	Databases() [object.DBCount]keyspace.Database
}

// Store reports on the storage engine. Each field may be nil.
type Store struct {
	// Figures returns more lines for the section Rondo.
	Figures Fields
	// OffHeapBytes returns the memory that is allocated outside the Go runtime.
	OffHeapBytes func() int64
	// Writable returns the reason why the store refuses writes, or nil.
	Writable func() error
}

// Clients is the set of client connections.
type Clients interface {
	Count() int
	Usage() ClientUsage
	// NetBytes returns the traffic since the start, including that of closed connections.
	NetBytes() (in, out int64)
	// NetCalls returns how many reads and writes of sockets have carried that traffic.
	NetCalls() (reads, writes int64)
}

// ClientUsage sums up the open connections.
type ClientUsage struct {
	MaxQueryBytes, MaxOutputBytes int64 // the largest buffers of any client
	MemoryBytes                   int64 // of all clients
	Blocked                       int64 // the number of blocked clients
}

// Command is a command or subcommand with its counts.
type Command struct {
	*resp.Command
	Stats *stats.Command
}

// Field is a named value.
type Field struct{ Name, Value string }

// Fields returns the current values of some fields. A nil Fields has none.
type Fields func() []Field

func (f Fields) all() []Field {
	if f == nil {
		return nil
	}
	return f()
}

// first returns the value of the first of these names that is a field, or "".
func (f Fields) first(names ...string) string {
	fields := f.all()
	for _, name := range names {
		for _, field := range fields {
			if field.Name == name {
				return field.Value
			}
		}
	}
	return ""
}
