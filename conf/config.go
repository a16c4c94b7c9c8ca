package conf

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/internal/machine/sizing"
)

// ImportMode says how rondo import uses a cluster. The nodes only store it.
type ImportMode string

// The modes of imports.
const (
	ImportNone      ImportMode = "none"
	ImportExclusive ImportMode = "exclusive" // an unfinished import may delete any key
	ImportMerge     ImportMode = "merge"     // the keys come from several sources
)

// Durability says when an acknowledged write is on the disk itself. Under every
// policy it has been handed to the kernel before the acknowledgement, so it
// survives the death of the process.
type Durability string

const (
	// DurabilityAlways syncs before the acknowledgement: nothing acknowledged is lost with the power.
	DurabilityAlways Durability = "always"
	// DurabilityEverySec syncs once a second: the last second may go with the power.
	DurabilityEverySec Durability = "everysec"
	// DurabilityNo leaves syncing to the kernel.
	DurabilityNo Durability = "no"
)

// PipelineOrder says which commands of a pipeline may overlap in a cluster.
type PipelineOrder string

// The values of PipelineOrder.
const (
	PipelineOrderNormal PipelineOrder = "normal"
	PipelineOrderStrict PipelineOrder = "strict"
	PipelineOrderOff    PipelineOrder = "off"
)

// Rebalance says how changes of the ring are planned.
type Rebalance string

const (
	// RebalanceAuto: a node makes a plan once the same nodes have waited or wanted to leave for a while.
	RebalanceAuto Rebalance = "auto"
	// RebalanceManual: operators make plans, with rondo admin ring.
	RebalanceManual Rebalance = "manual"
)

// LogFormat is how log lines are written.
type LogFormat string

const (
	// LogText is key=value lines for people.
	LogText LogFormat = "text"
	// LogJSON is one JSON object a line.
	LogJSON LogFormat = "json"
)

// Auto in a size asks Resolve to choose it from the machine.
const Auto int64 = sizing.Auto

// Off in an address closes that listener; in memory.limit it sets no limit.
const Off = "off"

// Config is every setting as typed, plain data. Sizes are bytes and addresses
// are host:port. Before Resolve a size may be Auto and an address empty
// (derived from Listen); after it none is.
type Config struct {
	File string // path of the YAML file that was read; empty for none
	Dir  string // data directory

	Listen    string // cluster port: where clients connect
	Forward   string // forwarding port, or Off
	Peer      string // links between nodes
	Gossip    string // membership
	Admin     string // HTTP: metrics and health, or Off
	Advertise string // host or host:port that clients are told; empty: derived, see AdvertiseAddr

	ClusterCommands         bool   // Listen serves cluster clients
	ClusterListReplicas     bool   // the cluster replica port is open, and in the slot map
	ClusterReplicaListen    string // the cluster replica port; derived only with ClusterListReplicas
	ClusterReplicaAdvertise string // host or host:port; empty: derived

	UnixSocket     string      // path of a socket for clients; empty: none
	UnixSocketPerm fs.FileMode // 0: the umask decides

	Sentinel              string // Sentinel port, "on" for the derived address, or Off; see IsSentinel
	SentinelData          string // the port that Sentinels name
	SentinelName          string // of the master; empty: mymaster
	SentinelAnonymous     bool   // the Sentinel port needs no password
	SentinelAdvertise     string // host or host:port; empty: derived
	SentinelDataAdvertise string // the same

	SentinelReplica          string // the port that Sentinels list as a replica, or Off; see SentinelReplicaAddress
	SentinelReplicaAdvertise string // host or host:port; empty: derived

	Founders      string // host:port,...: the first nodes; see FounderList. Empty: none
	Join          string // host:port,...: nodes of the ring to be admitted to; see JoinList
	Replace       string // the lost member whose partitions this node takes over
	Rebalance     Rebalance
	UpgradeFinish UpgradeFinish
	UpgradeAccept UpgradeAccept
	TransferRate  int64 // bytes a second that moving partitions may take; 0 no bound
	ClusterName   string
	Replicas      int    // configured N; a ring of one keeps one copy
	ReplicasByDC  string // N by datacenter instead; see CopiesByDC. Empty: one N
	ReadLevel     string // as CONSISTENCY writes it
	WriteLevel    string
	Keyspaces     string // as JSON; see KeyspaceRules
	LocalSettings string // see KeepsLocal
	Name          string // empty: derived, see NodeName
	Rack, DC      string
	Weight        int
	PeerAdvertise string // host that other nodes dial, for peer and gossip; empty: derived
	GossipKey     string // see GossipKeys; empty: plain text
	PeerTLS       string // directory of PEM files; empty: TCP without TLS
	PeerTLSName   string // the DNS name in all nodes' certificates; empty: each names its node's host
	Insecure      bool   // nodes may talk off loopback without key and certificate

	PartitionSlots int    // slots in a partition, a power of two
	PlacementPeers int    // limit on the nodes with which a node shares partitions; 0: none
	Databases      int    // that clients can select
	OneSlot        string // databases that keep all keys in one slot each; see OneSlotDatabases
	Durability     Durability
	ImportMode     ImportMode
	HintsMaxBytes  int64 // or Auto: see DiskLimits
	DiskReserve    int64 // bytes kept free on the file system of Dir, or Auto: see DiskLimits
	AcceptDataLoss bool  // open a store that is known to have lost writes

	FeedDB         int    // 0: the change feed is off
	FeedPrefixes   string // see FeedPrefixList
	FeedEvents     string
	FeedKeep       time.Duration
	FeedMaxBytes   int64 // or Auto: see DiskLimits
	FeedValueBytes int64 // 0: expired entries have no values
	FeedStreams    int
	OutboxMaxBytes int64

	BackupTo           string // see BackupLocation; empty: backups stay in Dir
	BackupContinuous   bool
	BackupSchedule     string        // see BackupTimes; empty: off
	BackupKeep         time.Duration // 0: off
	BackupEndpoint     string        // URL of the S3 server; empty: from the environment, or Amazon's
	BackupRegion       string
	BackupCA           string // PEM file
	BackupAccessKey    string
	BackupSecretKey    string
	BackupInstanceRole bool // ask the cloud's metadata service for credentials
	BackupVirtualHost  bool
	BackupEncryption   string // empty, EncryptionS3 or EncryptionKMS
	BackupKMSKey       string
	BackupPublicKeys   string // age recipients, sorted and separated by commas; empty: backups are not encrypted
	BackupKeyFile      string // age identities

	TierLocation   string // written like BackupTo; empty: all data stays in Dir
	TierLocalBytes int64  // 0 without a tier
	TierTakeOver   bool

	// The Backup fields of the same names are the defaults of these fields, unless TierEndpoint names another server.
	TierEndpoint     string
	TierRegion       string
	TierCA           string
	TierAccessKey    string
	TierSecretKey    string
	TierInstanceRole bool
	TierVirtualHost  bool
	TierEncryption   string
	TierKMSKey       string

	Cores       int   // that the sizes assume; 0: those of the machine
	MemoryLimit int64 // soft limit of the Go runtime; 0 none, Auto before Resolve
	CacheRows   int64 // row cache; Auto before Resolve
	CacheBlocks int64 // block cache; Auto before Resolve

	AsCache          int64 // size of a cache; 0: off. See ApplyCacheDefaults
	MaxMemory        int64 // most bytes of data; 0: no bound
	MaxMemoryPolicy  EvictionPolicy
	MaxMemorySamples int // keys that are looked at for each that is let go

	RequirePass string // password of the default user; empty for none

	ACLPubSubDefault ChannelDefault

	TLSIntermediates string // PEM file; empty: TLSClientCA completes the chain of TLSCert
	TLSAdminRequired bool   // the admin port answers only probes without TLS

	TLSCert       string // PEM file; empty: no TLS for clients
	TLSKey        string
	TLSClientCA   string // empty: clients need no certificate
	TLSRequired   bool   // refuse clients without TLS
	Users         string // as JSON, passwords as hashes; see UserList
	RecoverAccess bool   // the default user of this node ignores the ring
	ProtectedMode bool   // without a password answer only loopback clients

	MaxClients       int
	TrackingMaxKeys  int
	IdleTimeout      time.Duration // close a client that sent nothing for so long; 0 never
	TCPKeepAlive     time.Duration // 0 off
	MaxBulk          int64         // longest argument
	QueryBufferLimit int64         // longest unfinished command of one client
	OutputBuffer     OutputLimits  // most unread bytes of one client
	MaxMemoryClients ClientMemory  // of all clients together
	KeyEvents        string        // classes of events that are published, as Redis writes them
	WriteTimeout     time.Duration // how long a slow client may keep the snapshot of a long reply or an export
	CommandTimeout   time.Duration // a client whose unfinished command comes in at less than 1 KB/s for so long is closed

	SyncTransactions bool // a power cut cannot split a transaction
	MultiBySlot      bool // MULTI and commands such as MSET run slot by slot below LINEAR
	PipelineOrder    PipelineOrder

	// The limits of a transaction over several slots.
	TransactionKeys  int
	TransactionBytes int64
	TransactionTime  time.Duration

	OperationTimeout time.Duration // an operation not finished by then is answered with an error
	CloseOnTimeout   bool          // close the connection in place of a TIMEOUT reply
	RepairInterval   time.Duration // how often replicas are compared; 0: never
	CacheGrace       time.Duration // after how long dead keys of a cache go although members are away
	ScrubInterval    time.Duration // how often files are compared with their checksums; 0: never
	ScrubRate        int64         // bytes a second that this and the audit read; 0: no limit; Auto: by the size of the data
	HintsWindow      time.Duration // no more hints for a node that has taken none for so long
	ClockMaxDrift    time.Duration // a stamp further ahead of the own clock is refused
	ShutdownTimeout  time.Duration // how long a stop waits for what is in flight

	LogLevel  slog.Level
	LogFormat LogFormat
	LogFile   string // empty: stderr

	SlowlogSlowerThan       time.Duration // 0 logs every command, negative none
	SlowlogMaxLen           int
	ACLLogMaxLen            int
	LatencyMonitorThreshold time.Duration // 0 off
	AdviseWindow            time.Duration // over which usage is measured for the capacity advice
	LatencyTracking         bool
	LatencyPercentiles      Percentiles

	ScriptTime   time.Duration
	ScriptMemory int64

	// Redis's limits for its compact encodings.
	HashEntries, ZSetEntries, IntSetEntries        int
	HashValue, ZSetValue                           int64
	ListSize, ListCompressDepth, StreamNodeEntries int
	StreamNodeBytes, HLLSparseBytes                int64
}

// Default returns the settings of a node without any configuration.
func Default() Config {
	return Config{
		Dir:                     "./data",
		Listen:                  "127.0.0.1:6379",
		ClusterCommands:         true,
		Sentinel:                Off,
		Rebalance:               RebalanceAuto,
		UpgradeFinish:           UpgradeFinishAuto,
		UpgradeAccept:           UpgradeAcceptNone,
		PipelineOrder:           PipelineOrderStrict,
		TransferRate:            64 * mb,
		ClusterName:             "rondo",
		Replicas:                3,
		ReadLevel:               "QUORUM",
		WriteLevel:              "QUORUM",
		Weight:                  1,
		PartitionSlots:          16,
		Databases:               defaultDatabases,
		PlacementPeers:          4,
		Durability:              DurabilityEverySec,
		ImportMode:              ImportNone,
		DiskReserve:             Auto,
		MemoryLimit:             Auto,
		CacheRows:               Auto,
		CacheBlocks:             Auto,
		MaxMemoryPolicy:         "noeviction",
		MaxMemorySamples:        5,
		ProtectedMode:           true,
		MaxClients:              10000,
		TrackingMaxKeys:         1_000_000,
		TCPKeepAlive:            300 * time.Second,
		MaxBulk:                 64 * mb,
		QueryBufferLimit:        1 * gb,
		OutputBuffer:            OutputLimits{Replies: 256 * mb, Messages: PushLimits{Hard: 32 * mb, Soft: 8 * mb, SoftFor: 60 * time.Second}},
		MaxMemoryClients:        ClientMemory{Bytes: Auto},
		WriteTimeout:            60 * time.Second,
		CommandTimeout:          60 * time.Second,
		HashEntries:             512,
		HashValue:               64,
		ZSetEntries:             128,
		ZSetValue:               64,
		IntSetEntries:           512,
		ListSize:                -2,
		StreamNodeEntries:       100,
		StreamNodeBytes:         4096,
		HLLSparseBytes:          3000,
		SyncTransactions:        true,
		TransactionKeys:         1_000_000,
		TransactionBytes:        256 * mb,
		TransactionTime:         30 * time.Second,
		OperationTimeout:        800 * time.Millisecond,
		ClockMaxDrift:           time.Second,
		HintsMaxBytes:           Auto,
		FeedEvents:              "A",
		FeedKeep:                24 * time.Hour,
		FeedMaxBytes:            Auto,
		FeedStreams:             1,
		OutboxMaxBytes:          defaultOutboxBytes,
		HintsWindow:             3 * time.Hour,
		RepairInterval:          10 * time.Minute,
		CacheGrace:              10 * time.Minute,
		ScrubInterval:           7 * 24 * time.Hour,
		ScrubRate:               Auto,
		ShutdownTimeout:         10 * time.Second,
		LogLevel:                slog.LevelInfo,
		LogFormat:               LogText,
		SlowlogSlowerThan:       10 * time.Millisecond,
		SlowlogMaxLen:           128,
		ACLLogMaxLen:            128,
		ACLPubSubDefault:        ResetChannels,
		LatencyMonitorThreshold: 0,
		AdviseWindow:            5 * time.Minute,
		LatencyTracking:         true,
		LatencyPercentiles:      "50 99 99.9",
		ScriptTime:              5 * time.Second,
		ScriptMemory:            64 * mb,
	}
}

// Validate checks every setting alone and then those that depend on each
// other. The error joins one *Error for each setting that is wrong.
func (c Config) Validate() error {
	var errs []error
	for _, s := range Settings() {
		scratch := c
		if err := s.Set(&scratch, s.Get(c)); err != nil {
			errs = append(errs, err)
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	if c.FeedDB >= c.Databases {
		errs = append(errs, &Error{Setting: "feed.db", Value: fmt.Sprint(c.FeedDB), Expected: fmt.Sprintf("less than databases.count, which is %d", c.Databases)})
	}
	if c.QueryBufferLimit < c.MaxBulk {
		errs = append(errs, &Error{
			Setting: "client-query-buffer-limit", Value: FormatSize(c.QueryBufferLimit),
			Expected: fmt.Sprintf("at least proto-max-bulk-len, which is %s", FormatSize(c.MaxBulk)),
		})
	}
	if _, err := c.addresses(); err != nil {
		errs = append(errs, err)
	}
	if c.BackupContinuous && c.BackupTo == "" {
		errs = append(errs, &Error{Setting: "backup.continuous", Value: "yes", Expected: "no, unless backup.to names a repository"})
	}
	if c.BackupSchedule != "" && c.BackupTo == "" {
		errs = append(errs, &Error{Setting: "backup.schedule", Value: c.BackupSchedule, Expected: "off, unless backup.to names a repository"})
	}
	if c.BackupKeep != 0 && c.BackupTo == "" {
		errs = append(errs, &Error{Setting: "backup.keep", Value: formatDuration(c.BackupKeep), Expected: "off, unless backup.to names a repository"})
	}
	errs = append(errs, c.checkTLS()...)
	errs = append(errs, c.backupS3().check()...)
	errs = append(errs, c.tierS3().check()...)
	errs = append(errs, c.checkTier(), c.checkListReplicas())
	if c.Founders != "" || c.Join != "" {
		if err := c.CheckPeers(); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// AdminAddr returns the setting admin as Resolve does, but checks no other setting.
func (c Config) AdminAddr() (string, error) {
	a, err := c.addresses()
	return a.admin, err
}

// Resolve replaces every "auto", except those of DiskLimits, and every derived address by its value on
// machine m. Listen with port 0 gives every derived address port 0.
func (c Config) Resolve(m Machine) (Config, error) {
	if err := c.Validate(); err != nil {
		return Config{}, err
	}
	a, err := c.addresses()
	if err != nil {
		return Config{}, err
	}
	c.Listen, c.Forward, c.Peer, c.Gossip, c.Admin = a.listen, a.forward, a.peer, a.gossip, a.admin
	c.Sentinel, c.SentinelData, c.ClusterReplicaListen = a.sentinel, a.sentinelData, a.replica
	c.Cores = cmp.Or(c.Cores, m.Cores)
	s := sizing.For(sizing.Machine{Cores: c.Cores, MemoryBytes: m.MemoryBytes},
		sizing.Settings{MemoryLimit: c.MemoryLimit, CacheRows: c.CacheRows, CacheBlocks: c.CacheBlocks})
	c.MemoryLimit, c.CacheRows, c.CacheBlocks = s.MemoryLimit, s.CacheRows, s.CacheBlocks
	return c, nil
}

func clamp(n, lo, hi int64) int64 { return min(max(n, lo), hi) }
