package conf

import (
	"io/fs"
	"log/slog"
	"math"
	"time"
)

// Headings of the documentation, in its order.
const (
	groupPlaces    = "Files and addresses"
	groupSentinel  = "Sentinel"
	groupCluster   = "Cluster"
	groupData      = "Data and durability"
	groupBackup    = "Backups"
	groupFeed      = "Change feed"
	groupTier      = "Tiered storage"
	groupMemory    = "Memory"
	groupClients   = "Clients and limits"
	groupEncodings = "Encodings of Redis"
	groupTime      = "Time"
	groupObserving = "Logs and slow commands"
)

// Settings returns the table of all settings, in the order of the
// documentation. The slice is the caller's.
func Settings() []Setting {
	var all []Setting
	for _, part := range [][]Setting{placeSettings(), slotMapSettings(), sentinelSettings(), clusterSettings(), peerSettings(), dataSettings(), backupSettings(), feedSettings(), tierSettings(), tierS3Settings(), memorySettings(), boundSettings(), clientSettings(), scriptSettings(), encodingSettings(), timeSettings(), observingSettings()} {
		all = append(all, part...)
	}
	return all
}

func placeSettings() []Setting {
	return []Setting{
		{
			Name: "dir", Group: groupPlaces, Redis: "dir",
			Doc:   "Directory of the node's data.",
			codec: filePath("the path of a directory", false, func(c *Config) *string { return &c.Dir }),
		}, {
			Name: "listen", Group: groupPlaces,
			Doc:   "Address of the cluster port, for clients.",
			codec: address(false, false, func(c *Config) *string { return &c.Listen }),
		}, {
			Name: "forward", Group: groupPlaces,
			Doc:   "Address of the forwarding port, for clients without cluster support, or `off`. Offset: 1000.",
			codec: address(true, true, func(c *Config) *string { return &c.Forward }),
		}, {
			Name: "unixsocket", Group: groupPlaces, Redis: "unixsocket",
			Doc:   "A [Unix socket](clients.md#unix-socket) that works like the forwarding port.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.UnixSocket }),
		}, {
			Name: "unixsocketperm", Group: groupPlaces, Redis: "unixsocketperm",
			Doc:   "Permissions of `unixsocket`. A client needs write permission. `0`: the umask decides.",
			codec: permissions(func(c *Config) *fs.FileMode { return &c.UnixSocketPerm }),
		}, {
			Name: "admin", Group: groupPlaces,
			Doc:   "Address of the admin port, for HTTP, or `off`. Offset: 12000.",
			codec: address(true, true, func(c *Config) *string { return &c.Admin }),
		}, {
			Name: "peer", Group: groupPlaces,
			Doc:   "Address of the peer port, where other nodes connect. Offset: 10000.",
			codec: address(true, false, func(c *Config) *string { return &c.Peer }),
		}, {
			Name: "gossip", Group: groupPlaces,
			Doc:   "Address of the gossip port, UDP and TCP. Offset: 11000.",
			codec: address(true, false, func(c *Config) *string { return &c.Gossip }),
		}, {
			Name: "advertise", Group: groupPlaces,
			Doc:   "[Address](install.md#announced-addresses) that cluster clients connect to. Default: the address of `listen`.",
			codec: advertised(func(c *Config) *string { return &c.Advertise }),
		},
	}
}

func dataSettings() []Setting {
	return []Setting{
		{
			Name: "durability", Group: groupData, Redis: "appendfsync",
			Doc:   "When an acknowledged write is [synced to the disk](consistency.md#durability).",
			codec: enum(func(c *Config) *Durability { return &c.Durability }, DurabilityAlways, DurabilityEverySec, DurabilityNo),
		}, {
			Name: "disk.reserve", Group: groupData, Unit: "bytes", Runtime: true,
			Doc:   "[Free space](failures.md#a-disk-that-is-full) that writes must leave. `auto`: the largest of 1% of the file system (64mb to 1gb), 20% of the data (up to 2gb), and 1/32 of the data (up to 8gb).",
			codec: autoSize(1*mb, 1*tb, func(c *Config) *int64 { return &c.DiskReserve }),
		}, {
			Name: "hints.max-bytes", Group: groupData, Unit: "bytes",
			Doc:   "Size limit of hints. Above it, ANY and SLOPPY writes that need a hint are refused. `auto`: a tenth of the file system, at least 64mb.",
			codec: autoSize(1*mb, 64*tb, func(c *Config) *int64 { return &c.HintsMaxBytes }),
		}, {
			Name: "accept-data-loss", Group: groupData,
			Doc:   "Open a store that has [lost writes](failures.md#a-disk-that-fails), is damaged or is an old copy. Deleted keys can come back. It also lets a standalone node serve at a member's address. For one start only.",
			codec: boolean(func(c *Config) *bool { return &c.AcceptDataLoss }),
		}, {
			Name: "scrub.interval", Group: groupData,
			Doc:   "How often the node [scrubs](failures.md#damaged-files) its files and [audits](operations.md#audits) its partitions. `off`: only damaged files and unaudited partitions are checked.",
			codec: duration("a duration from 1s to 8760h, such as 168h", span{lo: time.Second, hi: 365 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.ScrubInterval }).orOff(func(c *Config) *time.Duration { return &c.ScrubInterval }),
		}, {
			Name: "scrub.rate", Group: groupData, Unit: "bytes",
			Doc:   "Limit in bytes a second on a scrub's reads, and separately on an audit's. `auto`: enough to finish in a quarter of `scrub.interval`, at least 8mb.",
			codec: autoSize(64*1024, 64*gb, func(c *Config) *int64 { return &c.ScrubRate }).orWord(Off, 0, func(c *Config) *int64 { return &c.ScrubRate }),
		}, {
			Name: "partition.slots", Group: groupData,
			Doc:   "Slots in a partition, fixed at the first start. Use 4 for 100 nodes or more.",
			codec: powerOfTwo(1, 1024, func(c *Config) *int { return &c.PartitionSlots }),
		}, {
			Name: "databases.count", Group: groupData, Redis: "databases", Alias: true,
			Doc:   "Number of [databases](limits.md#databases) that clients can select. Give all nodes the same value.",
			codec: integer(defaultDatabases, maxDatabases, func(c *Config) *int { return &c.Databases }),
		}, {
			Name: "databases.one-slot", Group: groupData,
			Doc:   "Databases that have only [one slot](transactions.md#one-slot-databases) each.",
			codec: databaseList(func(c *Config) *string { return &c.OneSlot }),
		}, {
			Name: "import.mode", Group: groupData, Runtime: true, Ring: true,
			Doc:   "Set by `rondo import`, to protect the keys of [merged servers](migrate.md#merge-several-servers).",
			codec: enum(func(c *Config) *ImportMode { return &c.ImportMode }, ImportNone, ImportExclusive, ImportMerge),
		},
	}
}

func memorySettings() []Setting {
	return []Setting{
		{
			Name: "memory.limit", Group: groupMemory, Unit: "bytes",
			Doc:   "Soft limit on the process's [memory](capacity.md#memory). `auto`: 80% of the machine's or container's memory, unless GOMEMLIMIT is set.",
			codec: autoSize(64*mb, 64*tb, func(c *Config) *int64 { return &c.MemoryLimit }).orWord(Off, 0, func(c *Config) *int64 { return &c.MemoryLimit }),
		}, {
			Name: "cache.rows", Group: groupMemory, Unit: "bytes",
			Doc: "Size of the row cache. `auto`: an eighth of the machine's or container's memory, at least 64mb. " +
				"If both caches are `auto`, [filters and indexes](capacity.md#data-larger-than-memory) may take three quarters of it.",
			codec: autoSize(1*mb, 64*tb, func(c *Config) *int64 { return &c.CacheRows }),
		}, {
			Name: "cache.blocks", Group: groupMemory, Unit: "bytes",
			Doc:   "Memory for the filters and indexes of tables, which may take three quarters of it, and for the blocks that scans read. `auto`: as for `cache.rows`.",
			codec: autoSize(1*mb, 64*tb, func(c *Config) *int64 { return &c.CacheBlocks }),
		}, {
			Name: "cores", Group: groupMemory,
			Doc:   "Number of cores for which the node [sizes itself](capacity.md#machine-sizes). It does not limit the CPU time. `auto`: the cores that the process may use.",
			codec: autoInteger(1024, func(c *Config) *int { return &c.Cores }),
		},
	}
}

// EvictionPolicy is a value of maxmemory-policy, by Redis's name.
type EvictionPolicy string

func boundSettings() []Setting {
	return []Setting{
		{
			Name: "as-cache", Group: groupMemory, Unit: "bytes",
			Doc:   "Run as a [cache](cache.md#start-a-cache) of this size.",
			codec: size(1*mb, 64*tb, func(c *Config) *int64 { return &c.AsCache }).orWord(Off, 0, func(c *Config) *int64 { return &c.AsCache }),
		}, {
			Name: "maxmemory", Group: groupMemory, Redis: "maxmemory", Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Size limit of each node's data, for a [cache](cache.md). 0: no limit.",
			codec: size(0, 64*tb, func(c *Config) *int64 { return &c.MaxMemory }),
		}, {
			Name: "maxmemory-policy", Group: groupMemory, Redis: "maxmemory-policy", Runtime: true, Ring: true,
			Doc: "Which keys are [evicted](cache.md#eviction-policies) above `maxmemory`.",
			codec: enum(func(c *Config) *EvictionPolicy { return &c.MaxMemoryPolicy }, "noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random",
				"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"),
		}, {
			Name: "maxmemory-samples", Group: groupMemory, Redis: "maxmemory-samples", Runtime: true, Ring: true,
			Doc:   "Keys sampled for each eviction. More samples are more accurate, and cost more CPU.",
			codec: integer(1, 100, func(c *Config) *int { return &c.MaxMemorySamples }),
		},
	}
}

func autoSize(lo, hi int64, field func(*Config) *int64) codec {
	return size(lo, hi, field).orWord("auto", Auto, field)
}

func clientSettings() []Setting {
	return []Setting{
		{
			Name: "requirepass", Group: groupClients, Redis: "requirepass", Runtime: true, Ring: true, Secret: true,
			Doc:   "Password of the default user. Avoid the flag, which other users of the machine can see.",
			codec: password(512, func(c *Config) *string { return &c.RequirePass }),
		}, {
			Name: "users", Group: groupClients, Ring: true, Secret: true,
			Doc:   "Passwords, ACL rules and consistency levels of users.",
			codec: users(func(c *Config) *string { return &c.Users }),
		}, {
			Name: "acl-pubsub-default", Group: groupClients, Redis: "acl-pubsub-default", Runtime: true, Ring: true,
			Doc:   "The channels of a new or reset user or selector.",
			codec: enum(func(c *Config) *ChannelDefault { return &c.ACLPubSubDefault }, ResetChannels, AllChannels),
		}, {
			Name: "acllog-max-len", Group: groupClients, Redis: "acllog-max-len", Runtime: true,
			Doc:   "How many entries ACL LOG keeps.",
			codec: integer(0, 1_000_000, func(c *Config) *int { return &c.ACLLogMaxLen }),
		}, {
			Name: "recover-access", Group: groupClients,
			Doc:   "Regain access when [everyone is locked out](security.md#when-everyone-is-locked-out). For one start only.",
			codec: boolean(func(c *Config) *bool { return &c.RecoverAccess }),
		}, {
			Name: "tls.cert", Group: groupClients, Redis: "tls-cert-file", Runtime: true,
			Doc:   "Server certificate chain in PEM, which turns [TLS](security.md#tls-for-clients) on.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TLSCert }),
		}, {
			Name: "tls.key", Group: groupClients, Redis: "tls-key-file", Runtime: true,
			Doc:   "Private key of `tls.cert`, in PEM.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TLSKey }),
		}, {
			Name: "tls.intermediates", Group: groupClients,
			Doc:   "Authorities that complete the chain if `tls.cert` has only one certificate, in PEM. Default: `tls.client-ca`.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TLSIntermediates }),
		}, {
			Name: "tls.client-ca", Group: groupClients, Redis: "tls-ca-cert-file", Runtime: true,
			Doc:   "Authorities that sign the certificates of clients, in PEM. TLS clients then need a certificate.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TLSClientCA }),
		}, {
			Name: "tls.required", Group: groupClients,
			Doc:   "Refuse clients that do not use TLS.",
			codec: boolean(func(c *Config) *bool { return &c.TLSRequired }),
		}, {
			Name: "tls.admin-required", Group: groupClients,
			Doc:   "Require TLS on [the admin port](security.md#the-admin-port), except for health checks.",
			codec: boolean(func(c *Config) *bool { return &c.TLSAdminRequired }),
		}, {
			Name: "protected-mode", Group: groupClients, Redis: "protected-mode", Runtime: true,
			Doc:   "While no password is set, refuse clients from other machines.",
			codec: boolean(func(c *Config) *bool { return &c.ProtectedMode }),
		}, {
			Name: "maxclients", Group: groupClients, Redis: "maxclients", Runtime: true,
			Doc:   "Limit on concurrent connections.",
			codec: integer(1, 1_000_000, func(c *Config) *int { return &c.MaxClients }),
		}, {
			Name: "tracking-table-max-keys", Group: groupClients, Redis: "tracking-table-max-keys", Runtime: true,
			Doc:   "How many keys a node tracks for [client-side caches](pubsub.md#client-side-caching). 0: no limit.",
			codec: integer(0, 1_000_000_000, func(c *Config) *int { return &c.TrackingMaxKeys }),
		}, {
			Name: "timeout", Group: groupClients, Redis: "timeout", Unit: "seconds", Runtime: true,
			Doc:   "Close a client that has sent nothing for this long. 0: never.",
			codec: duration("whole seconds such as 300 or 5m; 0 is never", span{0, math.MaxInt32 * time.Second, time.Second}, func(c *Config) *time.Duration { return &c.IdleTimeout }),
		}, {
			Name: "tcp-keepalive", Group: groupClients, Redis: "tcp-keepalive", Unit: "seconds", Runtime: true,
			Doc:   "Interval of TCP keep-alive probes on new connections. 0: none.",
			codec: duration("whole seconds such as 300 or 5m; 0 is off", span{0, 24 * time.Hour, time.Second}, func(c *Config) *time.Duration { return &c.TCPKeepAlive }),
		}, {
			Name: "proto-max-bulk-len", Group: groupClients, Redis: "proto-max-bulk-len", Unit: "bytes", Runtime: true,
			Doc:   "Longest argument or value.",
			codec: size(1*mb, 512*mb, func(c *Config) *int64 { return &c.MaxBulk }),
		}, {
			Name: "client-query-buffer-limit", Group: groupClients, Redis: "client-query-buffer-limit", Unit: "bytes", Runtime: true,
			Doc:   "Longest unfinished command of one client. Inline commands are limited to 64 KB.",
			codec: size(1*mb, 64*gb, func(c *Config) *int64 { return &c.QueryBufferLimit }),
		}, {
			Name: "client-output-buffer-limit", Group: groupClients, Redis: "client-output-buffer-limit", Unit: "bytes", Runtime: true,
			Doc:   "Close a client whose unread replies (`normal`) or messages (`pubsub`) exceed this limit.",
			codec: outputLimit(1*mb, 64*gb, func(c *Config) *OutputLimits { return &c.OutputBuffer }),
		}, {
			Name: "maxmemory-clients", Group: groupClients, Redis: "maxmemory-clients", Unit: "bytes", Runtime: true,
			Doc:   "Limit on the [memory of all clients](capacity.md#memory-of-clients). `auto`: an eighth of `memory.limit`. 0: no limit.",
			codec: clientMemory(),
		}, {
			Name: "write-timeout", Group: groupClients, Runtime: true,
			Doc:   "How long a client that reads nothing, or under 1 KB a second, may delay a very long reply or an export. The rest then waits in memory, within `client-output-buffer-limit`.",
			codec: duration("a duration from 100ms to 24h, such as 60s", span{lo: 100 * time.Millisecond, hi: 24 * time.Hour}, func(c *Config) *time.Duration { return &c.WriteTimeout }),
		}, {
			Name: "command-timeout", Group: groupClients, Runtime: true,
			Doc:   "Close a client that sends an unfinished command at under 1 KB a second for this long.",
			codec: duration("a duration from 100ms to 24h, such as 60s", span{lo: 100 * time.Millisecond, hi: 24 * time.Hour}, func(c *Config) *time.Duration { return &c.CommandTimeout }),
		},
	}
}

func timeSettings() []Setting {
	return []Setting{
		{
			Name: "operation-timeout", Group: groupTime,
			Doc:   "[Deadline](limits.md#large-operations) of an operation that waits for other nodes. The default is below the timeouts of common client libraries.",
			codec: duration("a duration from 1ms to 10m, such as 800ms", span{lo: time.Millisecond, hi: 10 * time.Minute}, func(c *Config) *time.Duration { return &c.OperationTimeout }),
		}, {
			Name: "close-on-timeout", Group: groupTime, Runtime: true, Ring: true,
			Doc:   "Close the connection instead of replying `TIMEOUT`, as a dying Redis does. Only for clients without retries: most libraries then resend the write, which can run twice.",
			codec: boolean(func(c *Config) *bool { return &c.CloseOnTimeout }),
		}, {
			Name: "hints.window", Group: groupTime,
			Doc:   "How long hints are collected for a node that is down. Later, only ANY and SLOPPY writes that need a hint add one.",
			codec: duration("a duration from 1s to 720h, such as 3h", span{lo: time.Second, hi: 30 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.HintsWindow }),
		}, {
			Name: "repair.interval", Group: groupTime, Runtime: true, Ring: true,
			Doc:   "How often replicas are repaired, and deleted and expired keys are purged. With `off`, a cluster purges nothing.",
			codec: duration("a duration from 1s to 720h, such as 10m", span{lo: time.Second, hi: 30 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.RepairInterval }).orOff(func(c *Config) *time.Duration { return &c.RepairInterval }),
		}, {
			Name: "cache.grace", Group: groupTime,
			Doc:   "How soon deleted and expired keys of [a cache](cache.md#cache-prefixes) are purged, even while a node is down.",
			codec: duration("a duration from 1s to 720h, such as 10m", span{lo: time.Second, hi: 30 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.CacheGrace }),
		}, {
			Name: "clock.max-drift", Group: groupTime,
			Doc:   "How far ahead the time in another node's message may be. A wrong clock needs no higher value.",
			codec: duration("a duration from 10ms to 1h, such as 5s", span{lo: 10 * time.Millisecond, hi: time.Hour}, func(c *Config) *time.Duration { return &c.ClockMaxDrift }),
		}, {
			Name: "shutdown-timeout", Group: groupTime, Redis: "shutdown-timeout", Unit: "seconds",
			Doc:   "How long a stop waits for running commands.",
			codec: duration("whole seconds such as 10 or 1m", span{0, time.Hour, time.Second}, func(c *Config) *time.Duration { return &c.ShutdownTimeout }),
		},
	}
}

func observingSettings() []Setting {
	return []Setting{
		{
			Name: "log.level", Group: groupObserving, Redis: "loglevel", Runtime: true,
			Doc:   "Lowest level that is logged.",
			codec: level(func(c *Config) *slog.Level { return &c.LogLevel }),
		}, {
			Name: "log.format", Group: groupObserving,
			Doc:   "Format of the log lines.",
			codec: enum(func(c *Config) *LogFormat { return &c.LogFormat }, LogText, LogJSON),
		}, {
			Name: "log.file", Group: groupObserving, Redis: "logfile",
			Doc:   "File to append the log to. SIGHUP reopens it. Default: standard error.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.LogFile }),
		}, {
			Name: "notify-keyspace-events", Group: groupObserving, Redis: "notify-keyspace-events", Runtime: true, Ring: true,
			Doc:   "Which [changes of keys](pubsub.md#keyspace-events) are published.",
			codec: eventClasses(func(c *Config) *string { return &c.KeyEvents }),
		}, {
			Name: "slowlog-log-slower-than", Group: groupObserving, Redis: "slowlog-log-slower-than", Unit: "microseconds", Runtime: true,
			Doc:   "SLOWLOG keeps commands slower than this. 0: all, -1: none.",
			codec: duration("whole microseconds such as 10000 or 10ms; -1 is off", span{-time.Microsecond, time.Hour, time.Microsecond}, func(c *Config) *time.Duration { return &c.SlowlogSlowerThan }),
		}, {
			Name: "slowlog-max-len", Group: groupObserving, Redis: "slowlog-max-len", Runtime: true,
			Doc:   "How many commands SLOWLOG keeps.",
			codec: integer(0, 1_000_000, func(c *Config) *int { return &c.SlowlogMaxLen }),
		}, {
			Name: "latency-monitor-threshold", Group: groupObserving, Redis: "latency-monitor-threshold", Unit: "milliseconds", Runtime: true,
			Doc:   "LATENCY keeps events at least this long. 0: none.",
			codec: duration("whole milliseconds such as 100 or 1s; 0 is off", span{0, time.Hour, time.Millisecond}, func(c *Config) *time.Duration { return &c.LatencyMonitorThreshold }),
		}, {
			Name: "latency-tracking", Group: groupObserving, Redis: "latency-tracking", Runtime: true,
			Doc:   "Record the latency of each command for INFO latencystats, LATENCY HISTOGRAM, the metrics and the console.",
			codec: boolean(func(c *Config) *bool { return &c.LatencyTracking }),
		}, {
			Name: "latency-tracking-info-percentiles", Group: groupObserving, Redis: "latency-tracking-info-percentiles", Runtime: true,
			Doc:   "The percentiles in INFO latencystats.",
			codec: percentiles(func(c *Config) *Percentiles { return &c.LatencyPercentiles }),
		}, {
			Name: "advise.window", Group: groupObserving,
			Doc:   "How long a node measures its load for the [capacity advice](capacity.md#the-window).",
			codec: duration("a duration from 20s to 1h, such as 5m", span{lo: 20 * time.Second, hi: time.Hour}, func(c *Config) *time.Duration { return &c.AdviseWindow }),
		},
	}
}
