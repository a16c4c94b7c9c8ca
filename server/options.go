package server

import (
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/server/script"
)

// Options are the parameters of New. Node, Keys, Topology and at least one of Cluster and Forward must be set.
type Options struct {
	Node   Node
	Keys   Keyspace     // of Node
	Logger *slog.Logger // nil: nothing is logged

	// Cluster and Forward are the listeners of the two ports, already bound; nil: the port is off. The server closes them.
	Cluster net.Listener
	Forward net.Listener
	// NoClusterCommands serves Cluster like Forward.
	NoClusterCommands bool
	// OpenPorts are the numbers of the client ports to which protected mode does not apply while the node is standalone.
	OpenPorts []int
	// ClusterReplica is served like a replica of Cluster in a Redis Cluster; nil: none. Topology must have it as this node's Replica.
	ClusterReplica net.Listener
	// Socket is a Unix socket that is served and closed like Forward, but without TLS; nil: none.
	Socket net.Listener
	// Tracked is a further port that is served and closed like Forward; nil: none.
	Tracked TrackedListener
	// Replica is a further port like Tracked, where ROLE, HELLO and INFO describe a replica; nil: none. It needs Tracked, whose CutOff
	// applies to both ports.
	Replica ReplicaListener
	// AskPeers runs a query with Clients.Answer on other nodes. It returns the sum of all pages, and the nodes that have answered
	// without an error. It is called concurrently, and may block for a few seconds. nil: there are no other nodes.
	AskPeers func([]object.NodeID, ClientQuery) (sum ClientAnswer, confirmed []object.NodeID)
	// Admin is the listener for HTTP: metrics, health and profiles. nil: none.
	Admin net.Listener
	// NoProfiles turns off /debug/pprof/, which is otherwise served if Admin listens on loopback.
	NoProfiles bool
	// AdminRoutes adds pages to the admin server.
	AdminRoutes func(*http.ServeMux)
	// AdminGuard wraps all pages of the admin server. nil: no guard.
	AdminGuard func(http.Handler) http.Handler
	// ShowsUsers reports whether a request for /metrics may see the names of users. nil: no request may.
	ShowsUsers func(*http.Request) bool
	// Collectors are registered with /metrics beside the server's own figures.
	Collectors []prometheus.Collector

	// Topology returns the ring as cluster clients see it, never nil.
	Topology topology.Source
	// Links returns the connections to other nodes, for CLUSTER LINKS; nil: there are none.
	Links func() []Link

	// Layout says where keys lie. The node's Parse and Scripts must have the same.
	Layout command.Layout

	// Scripts runs the scripts of clients; nil: an engine of its own.
	Scripts *script.Engine

	// Ports is the answer to resp.PortsQuestion; empty: none.
	Ports string

	// TLS lets clients connect with TLS; nil: they cannot.
	TLS *conn.TLSOptions

	// Levels are the default consistency levels. A level that is not set is QUORUM.
	Levels consistency.Levels
	// HasRoom is that of cluster.Options, for a read that is split over slots.
	HasRoom func(bytes int) bool
	// OperationTimeout is cluster.Options.Timeout. Admission control keeps the delay of running operations well below it.
	OperationTimeout time.Duration
	// RoundTrip returns the round trip to the most distant member without load, for admission control. It must not wait. nil: 0.
	RoundTrip func() time.Duration
	// WaitingBytes limits the bytes of the commands that wait for other nodes. Further commands wait for admission. 0: 256 MB.
	WaitingBytes int64
	// Pushers is how many goroutines write messages to clients. 0: it follows the cores.
	Pushers int
	// Users are the users besides the default one. They may include the default user, to change it; its password is
	// RequirePass. RecoverAccess is acl.Options.Recover.
	Users         []acl.User
	RequirePass   string
	RecoverAccess bool
	// SharedUsers is acl.Options.Shared.
	SharedUsers func(*catalog.Snapshot) acl.Configured
	// Catalog replicates the changes of users; nil: they are kept in memory.
	Catalog *catalog.Catalog
	// Keyspaces are the consistency levels of keys by prefix.
	Keyspaces []KeyspaceRule

	// Version is Rondo's version. Clients see ReportedVersion.
	Version string
	// ConfigFile is the path that INFO shows.
	ConfigFile string
	// Retired has the reason with which CONFIG SET refuses each setting that only earlier releases have.
	Retired map[string]string
	// SpoolDir is where an export keeps a large key while it reads it; empty: the system's directory for temporary files.
	SpoolDir string

	Settings Settings
	// Events tells what becomes of keys. The node's Parse must share it; nil: the server makes one.
	Events *KeyEvents
	// Config serves the settings of CONFIG; nil refuses them.
	Config ConfigTable
	// EngineInfo returns lines about the store for INFO and MEMORY; nil: none.
	EngineInfo func() []Figure
	// OutsideMemory returns the bytes that the process has allocated outside of the Go runtime, for INFO and MEMORY; nil: none.
	OutsideMemory func() int64
	// ReplicationInfo returns lines for INFO about the node's part in the ring; nil: none.
	ReplicationInfo func() []Figure
	// StoreError returns the reply to an error of the store; false: it does not know the error. nil: no error is known.
	StoreError func(error) (resp.Error, bool)
	// Writable returns why the store accepts no writes, for INFO and /readyz; nil: it always does.
	Writable func() error
	// AnyDiskFull reports whether the disk of some member is full; nil: none ever is. It must not wait.
	AnyDiskFull func() bool
	// DelaysDeletes reports whether writes that add no data must wait for disk space; nil: never. It must not wait itself.
	DelaysDeletes func() bool
	// Log syncs the node's log; nil refuses WAITAOF.
	Log *LogSyncer
	// OnShutdown is called once, on its own goroutine, when a client sends SHUTDOWN. It should stop the process.
	OnShutdown func()
}

// defaultWaitingBytes is the default of Options.WaitingBytes.
const defaultWaitingBytes = 256 << 20

// LayoutOf returns the layout that keeps the keys of some databases in one slot each.
func LayoutOf(dbs []uint8) command.Layout { return command.Layout(object.OneSlotDBsOf(dbs...)) }

// ReportedVersion returns the version of Redis in INFO and HELLO. Libraries choose their commands by it.
func ReportedVersion() string { return script.ReportedVersion() }

// Figure is a named value for people and dashboards.
type Figure struct{ Name, Value string }

// ConfigItem is one setting as CONFIG GET shows it, under Redis's name if Redis has the setting.
type ConfigItem struct{ Name, Value string }

// ConfigTable is the table of settings behind CONFIG. Its methods may be called concurrently.
type ConfigTable interface {
	// Items returns all settings in the order of CONFIG GET *.
	Items() []ConfigItem
	// Sources returns the same names, each with where its value comes from.
	Sources() []ConfigItem
	// Set changes all of the settings or none. It may wait for other nodes. The error is a *ConfigError if it is about one setting,
	// or one of catalog.Catalog.Change.
	Set(changes []ConfigItem) error
	// Unset drops the ring's values of all the settings, or of none. Its errors are those of Set.
	Unset(names []string) error
	// Watch makes the table call apply after each change, wherever it was made. Calls do not overlap.
	Watch(apply func(Settings))
	// Rewrite writes the node's own changed settings to the configuration file.
	Rewrite() error
}

// ConfigError says which setting was refused and why.
type ConfigError struct {
	Name string
	// Unknown: there is no such setting. Immutable: only a restart changes it.
	Unknown, Immutable bool
	Reason             string
}

func (e *ConfigError) Error() string { return e.Name + ": " + e.Reason }

// PushLimits restrict the bytes that are queued for a subscriber. The client is disconnected above Hard, or when it stays
// above Soft for longer than SoftFor. A limit of 0 is off.
type PushLimits struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// LatencyTracking says whether the latencies of commands are recorded, and which percentiles INFO shows.
type LatencyTracking struct {
	Enabled     bool
	Percentiles []float64 // from 0 to 100
}

func (l *LatencyTracking) enabled() bool { return l == nil || l.Enabled }

// shown returns the percentiles for INFO.
func (l *LatencyTracking) shown() []float64 {
	switch {
	case l == nil:
		return []float64{50, 99, 99.9}
	case l.Enabled:
		return l.Percentiles
	}
	return nil
}

// ClientMemoryLimits limit the memory that the server holds for its clients, in bytes.
type ClientMemoryLimits struct {
	// Total is the memory of all clients from which large commands wait, and stalled clients are evicted. 0: no limits.
	Total int64
	// Ceiling limits one command, one transaction, and the queued messages of all clients together.
	Ceiling int64
}

// Settings are the settings that CONFIG SET can change at run time.
type Settings struct {
	ProtectedMode bool
	MaxClients    int
	IdleTimeout   time.Duration // a client that is silent for longer is disconnected; 0: never
	TCPKeepAlive  time.Duration // 0: off

	MaxBulk           int64 // the longest argument, in bytes
	QueryBufferLimit  int64 // the longest unfinished command, in bytes
	OutputBufferLimit int64 // the longest reply, and the most bytes that wait for a slow client
	PubSubLimits      PushLimits
	ClientMemory      ClientMemoryLimits
	WriteTimeout      time.Duration // how long a slow client may keep the snapshot of a long reply or an export
	// CommandTimeout is how long a command may stay unfinished if it arrives at less than 1 KB/s.
	CommandTimeout time.Duration
	// CloseOnTimeout closes a client's connection in place of a TIMEOUT reply.
	CloseOnTimeout bool
	// MultiBySlot runs MULTI and commands such as MGET, MSET and XREAD slot by slot where that is possible, unless they are at LINEAR.
	MultiBySlot bool
	// PipelineOrder is "strict", "normal" or "off": see docs/transactions.md. Empty means "strict".
	PipelineOrder string
	// Transactions are the limits of a transaction over several slots.
	Transactions span.Limits

	TrackingMaxKeys int // for CLIENT TRACKING; 0: no limit

	KeyEvents         string        // the letters of notify-keyspace-events
	SlowlogSlowerThan time.Duration // 0: every command is logged; negative: none
	SlowlogMaxLen     int
	LatencyThreshold  time.Duration    // 0: off
	LatencyTracking   *LatencyTracking // nil: as in Redis by default

	ACLLogMaxLen int
	UserDefaults acl.Defaults

	Encodings command.Encodings

	Scripts script.Limits
	Memory  evict.Limit // of the node's data
}
