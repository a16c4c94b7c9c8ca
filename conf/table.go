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
	for _, part := range [][]Setting{placeSettings(), sentinelSettings(), clusterSettings(), peerSettings(), dataSettings(), backupSettings(), tierSettings(), tierS3Settings(), memorySettings(), boundSettings(), clientSettings(), scriptSettings(), encodingSettings(), timeSettings(), observingSettings()} {
		all = append(all, part...)
	}
	return all
}

func placeSettings() []Setting {
	return []Setting{
		{
			Name: "dir", Group: groupPlaces, Redis: "dir",
			Doc:   "Directory of the node's data. It is created if it does not exist, and locked while the node runs.",
			codec: filePath("the path of a directory", false, func(c *Config) *string { return &c.Dir }),
		}, {
			Name: "listen", Group: groupPlaces,
			Doc:   "Address of the cluster port, for clients. Off loopback, set `requirepass` too: see `protected-mode`.",
			codec: address(false, false, func(c *Config) *string { return &c.Listen }),
		}, {
			Name: "forward", Group: groupPlaces,
			Doc:   "Address of the forwarding port, for clients without cluster support. Not set: the host of `listen`, its port + 1000. `off` closes it.",
			codec: address(true, true, func(c *Config) *string { return &c.Forward }),
		}, {
			Name: "unixsocket", Group: groupPlaces, Redis: "unixsocket",
			Doc:   "Path of a [Unix socket](clients.md#unix-socket) that serves clients like the forwarding port. Not set: no socket.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.UnixSocket }),
		}, {
			Name: "unixsocketperm", Group: groupPlaces, Redis: "unixsocketperm",
			Doc:   "Permissions of `unixsocket`. A client needs write permission. `0`: the umask decides.",
			codec: permissions(func(c *Config) *fs.FileMode { return &c.UnixSocketPerm }),
		}, {
			Name: "admin", Group: groupPlaces,
			Doc:   "Address of the admin port: HTTP with /metrics, /healthz, /readyz and /quorumz, without a password. Not set: the host of `listen`, its port + 12000. `off` closes it.",
			codec: address(true, true, func(c *Config) *string { return &c.Admin }),
		}, {
			Name: "peer", Group: groupPlaces,
			Doc:   "Address of the peer port, where other nodes connect. A standalone node listens there too, so that other nodes can join it. Not set: the host of `listen`, its port + 10000.",
			codec: address(true, false, func(c *Config) *string { return &c.Peer }),
		}, {
			Name: "gossip", Group: groupPlaces,
			Doc:   "Address of the gossip port, UDP and TCP, where nodes tell each other who is alive. Not set: the host of `listen`, its port + 11000.",
			codec: address(true, false, func(c *Config) *string { return &c.Gossip }),
		}, {
			Name: "advertise", Group: groupPlaces,
			Doc:   "Host, or host:port, that cluster clients connect to. Not set: the address of `listen`; where that is every address of the machine, the first one that is not loopback. A node that finds none refuses to start.",
			codec: advertised(func(c *Config) *string { return &c.Advertise }),
		},
	}
}

func dataSettings() []Setting {
	return []Setting{
		{
			Name: "durability", Group: groupData, Redis: "appendfsync",
			Doc:   "When an acknowledged write is synced to the disk. `always`: before the answer. `everysec`: within a second. `no`: when the kernel does it. It survives `kill -9` under all three; they differ in a power cut.",
			codec: enum(func(c *Config) *Durability { return &c.Durability }, DurabilityAlways, DurabilityEverySec, DurabilityNo),
		}, {
			Name: "disk.reserve", Group: groupData, Unit: "bytes", Runtime: true,
			Doc:   "Free space that writes must leave. Below it only deletes are accepted, see [a disk that is full](failures.md#a-disk-that-is-full). `auto`: a hundredth of the file system, at least 64mb and at most 1gb; or a fifth of the data, up to 2gb, if that is more. Above 64gb of data it is a 32nd of the data, up to 8gb.",
			codec: autoSize(1*mb, 1*tb, func(c *Config) *int64 { return &c.DiskReserve }),
		}, {
			Name: "hints.max-bytes", Group: groupData, Unit: "bytes",
			Doc:   "Size limit of hints, which are the rows kept for nodes that are down. Above the limit no hints are added, and writes that rely on a hint (ANY, SLOPPY) are refused. `auto`: a tenth of the file system, at least 64mb.",
			codec: autoSize(1*mb, 64*tb, func(c *Config) *int64 { return &c.HintsMaxBytes }),
		}, {
			Name: "accept-data-loss", Group: groupData,
			Doc:   "Open a store that has lost writes, for example because its log was cut short. Without it such a store is refused, with a list of what is missing. It also lets a node of a cluster start from an old copy of its data directory, which can bring deleted keys back, and lets a standalone node serve at the address of a cluster's member. A damaged register is rebuilt without the replicas that cannot send theirs. For one start only.",
			codec: boolean(func(c *Config) *bool { return &c.AcceptDataLoss }),
		}, {
			Name: "scrub.interval", Group: groupData,
			Doc:   "How often the node compares all its table files with their checksums, to find [damage](failures.md#damaged-files) before it is needed. The first scrub of a store begins within an hour, and restarts keep the schedule. Each partition is also [audited](operations.md#audits) this often. `off`: scrub only the files in which a read has found damage, and audit only unaudited partitions.",
			codec: duration("a duration from 1s to 8760h, such as 168h", span{lo: time.Second, hi: 365 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.ScrubInterval }).orOff(func(c *Config) *time.Duration { return &c.ScrubInterval }),
		}, {
			Name: "scrub.rate", Group: groupData, Unit: "bytes",
			Doc:   "Limit in bytes a second on the reads of a scrub, and separately on the reads of an audit. `auto`: enough to read the node's data in a quarter of `scrub.interval`, and at least 8mb. `off`: no limit.",
			codec: autoSize(64*1024, 64*gb, func(c *Config) *int64 { return &c.ScrubRate }).orWord(Off, 0, func(c *Config) *int64 { return &c.ScrubRate }),
		}, {
			Name: "partition.slots", Group: groupData,
			Doc:   "How many of the 16384 slots make a partition, the unit of placement and of locking. Fixed when the data directory is first used. 16 suits all but rings of hundreds of nodes.",
			codec: powerOfTwo(1, 1024, func(c *Config) *int { return &c.PartitionSlots }),
		}, {
			Name: "databases.one-slot", Group: groupData,
			Doc:   "Databases that keep all their keys in one slot each, such as `1,2`: in a cluster, their scripts and transactions are then faster, and all their writes at QUORUM run exactly once. One partition does the work of a whole database. Give all nodes the same value. It can change only for empty databases. See [keys without hash tags](scripts.md#keys-without-hash-tags).",
			codec: databaseList(func(c *Config) *string { return &c.OneSlot }),
		}, {
			Name: "import.mode", Group: groupData, Runtime: true, Ring: true,
			Doc:   "Set by `rondo import`, so that an import without `--merge` cannot delete the keys of [merged servers](migrate.md#merge-several-servers).",
			codec: enum(func(c *Config) *ImportMode { return &c.ImportMode }, ImportNone, ImportExclusive, ImportMerge),
		},
	}
}

func memorySettings() []Setting {
	return []Setting{
		{
			Name: "memory.limit", Group: groupMemory, Unit: "bytes",
			Doc:   "Soft limit on the memory of the process. A [large command](commands.md#large-commands) that does not fit is refused. Caches that do not [fit](operations.md#memory) are made smaller. The Go runtime gets the rest, and collects garbage more often as it nears its part. `auto`: eight tenths of the machine's memory or of the container's limit, whichever is smaller, unless GOMEMLIMIT is set. `off`: none.",
			codec: autoSize(64*mb, 64*tb, func(c *Config) *int64 { return &c.MemoryLimit }).orWord(Off, 0, func(c *Config) *int64 { return &c.MemoryLimit }),
		}, {
			Name: "cache.rows", Group: groupMemory, Unit: "bytes",
			Doc:   "Cache of rows that are ready for use. `auto`: an eighth of the memory (as for `memory.limit`), at least 64mb and at most 8gb.",
			codec: autoSize(1*mb, 64*tb, func(c *Config) *int64 { return &c.CacheRows }),
		}, {
			Name: "cache.blocks", Group: groupMemory, Unit: "bytes",
			Doc:   "Memory for the filters and indexes of tables, and for the blocks that scans read. `auto`: as for `cache.rows`.",
			codec: autoSize(1*mb, 64*tb, func(c *Config) *int64 { return &c.CacheBlocks }),
		},
	}
}

// EvictionPolicy is a value of maxmemory-policy, by Redis's name.
type EvictionPolicy string

func boundSettings() []Setting {
	return []Setting{
		{
			Name: "as-cache", Group: groupMemory, Unit: "bytes",
			Doc:   "Run as a [cache](cache.md#start-a-cache) that evicts keys above this size of data. It only chooses defaults: this size for `maxmemory`, `allkeys-lru` for `maxmemory-policy`, and `no` for `durability` unless `founders` or `join` is set.",
			codec: size(1*mb, 64*tb, func(c *Config) *int64 { return &c.AsCache }).orWord(Off, 0, func(c *Config) *int64 { return &c.AsCache }),
		}, {
			Name: "maxmemory", Group: groupMemory, Redis: "maxmemory", Unit: "bytes", Runtime: true, Ring: true,
			Doc:   "Size limit of each node's data, in order to [use it as a cache](cache.md). It counts the rows of live keys before compression, on the disk or in memory. 0: no limit.",
			codec: size(0, 64*tb, func(c *Config) *int64 { return &c.MaxMemory }),
		}, {
			Name: "maxmemory-policy", Group: groupMemory, Redis: "maxmemory-policy", Runtime: true, Ring: true,
			Doc: "What happens above `maxmemory`. `noeviction` refuses writes that add data. The other policies evict from all keys (`allkeys`) or from keys with an expiry (`volatile`). They choose the least recently used key (`lru`), the least frequently used key (`lfu`), the key that expires next (`ttl`), or a random key.",
			codec: enum(func(c *Config) *EvictionPolicy { return &c.MaxMemoryPolicy }, "noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random",
				"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"),
		}, {
			Name: "maxmemory-samples", Group: groupMemory, Redis: "maxmemory-samples", Runtime: true, Ring: true,
			Doc:   "How many keys are sampled for each evicted key. A larger number evicts more accurately, and costs more CPU.",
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
			Doc:   "Password of the default user. Not set: no AUTH is needed. Prefer the file or the variable: other users of the machine can see flags.",
			codec: password(512, func(c *Config) *string { return &c.RequirePass }),
		}, {
			Name: "users", Group: groupClients, Ring: true, Secret: true,
			Doc:   "Users beside the default one, each with ACL rules and consistency levels of its own if wanted. Only hashes of passwords are kept. `ACL SETUSER` and `ACL DELUSER` override an entry on all nodes. See [users](security.md#users).",
			codec: users(func(c *Config) *string { return &c.Users }),
		}, {
			Name: "acl-pubsub-default", Group: groupClients, Redis: "acl-pubsub-default", Runtime: true, Ring: true,
			Doc:   "The channels of a new user, of a new selector and after the rule `reset`: none or all.",
			codec: enum(func(c *Config) *ChannelDefault { return &c.ACLPubSubDefault }, ResetChannels, AllChannels),
		}, {
			Name: "acllog-max-len", Group: groupClients, Redis: "acllog-max-len", Runtime: true,
			Doc:   "How many entries ACL LOG keeps.",
			codec: integer(0, 1_000_000, func(c *Config) *int { return &c.ACLLogMaxLen }),
		}, {
			Name: "recover-access", Group: groupClients,
			Doc:   "Let an operator in who has [locked everyone out](security.md#when-everyone-is-locked-out). The default user of this node is then on, may do everything, and has the `requirepass` of this node's configuration. For one start only.",
			codec: boolean(func(c *Config) *bool { return &c.RecoverAccess }),
		}, {
			Name: "tls.cert", Group: groupClients, Redis: "tls-cert-file", Runtime: true,
			Doc:   "Server certificate in PEM, with its intermediate certificates. It turns TLS on for the client ports and the admin port, beside plain connections. Changed files are used by new connections, without a restart; while the certificate and the key do not match, the previous pair is used.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TLSCert }),
		}, {
			Name: "tls.key", Group: groupClients, Redis: "tls-key-file", Runtime: true,
			Doc:   "Private key of `tls.cert`, in PEM.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TLSKey }),
		}, {
			Name: "tls.client-ca", Group: groupClients, Redis: "tls-ca-cert-file", Runtime: true,
			Doc:   "Authorities that sign the certificates of clients, in PEM. TLS clients must then present a certificate. Not set: no client certificate is needed.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.TLSClientCA }),
		}, {
			Name: "tls.required", Group: groupClients,
			Doc:   "Refuse clients that do not use TLS.",
			codec: boolean(func(c *Config) *bool { return &c.TLSRequired }),
		}, {
			Name: "tls.admin-required", Group: groupClients,
			Doc:   "Refuse requests to [the admin port](security.md#the-admin-port) that do not use TLS, except /healthz, /readyz and /quorumz. A browser is redirected to HTTPS.",
			codec: boolean(func(c *Config) *bool { return &c.TLSAdminRequired }),
		}, {
			Name: "protected-mode", Group: groupClients, Redis: "protected-mode", Runtime: true,
			Doc:   "While no password is set, refuse clients from other machines, and tell them why.",
			codec: boolean(func(c *Config) *bool { return &c.ProtectedMode }),
		}, {
			Name: "maxclients", Group: groupClients, Redis: "maxclients", Runtime: true,
			Doc:   "Limit on concurrent connections. A further connection gets an error and is closed.",
			codec: integer(1, 1_000_000, func(c *Config) *int { return &c.MaxClients }),
		}, {
			Name: "tracking-table-max-keys", Group: groupClients, Redis: "tracking-table-max-keys", Runtime: true,
			Doc:   "How many keys a node tracks for [client-side caches](messages.md#client-side-caching). Above the limit it invalidates random keys. 0: no limit.",
			codec: integer(0, 1_000_000_000, func(c *Config) *int { return &c.TrackingMaxKeys }),
		}, {
			Name: "timeout", Group: groupClients, Redis: "timeout", Unit: "seconds", Runtime: true,
			Doc:   "Close a client that has sent nothing for this long. 0: never.",
			codec: duration("whole seconds such as 300 or 5m; 0 is never", span{0, math.MaxInt32 * time.Second, time.Second}, func(c *Config) *time.Duration { return &c.IdleTimeout }),
		}, {
			Name: "tcp-keepalive", Group: groupClients, Redis: "tcp-keepalive", Unit: "seconds", Runtime: true,
			Doc:   "Interval of TCP keep-alive probes, which find clients that vanished. 0: none. It holds for new connections.",
			codec: duration("whole seconds such as 300 or 5m; 0 is off", span{0, 24 * time.Hour, time.Second}, func(c *Config) *time.Duration { return &c.TCPKeepAlive }),
		}, {
			Name: "proto-max-bulk-len", Group: groupClients, Redis: "proto-max-bulk-len", Unit: "bytes", Runtime: true,
			Doc:   "Longest single argument, and so the longest value.",
			codec: size(1*mb, 512*mb, func(c *Config) *int64 { return &c.MaxBulk }),
		}, {
			Name: "client-query-buffer-limit", Group: groupClients, Redis: "client-query-buffer-limit", Unit: "bytes", Runtime: true,
			Doc:   "Longest unfinished command of one client. A client that sends more is closed. Commands that are not RESP arrays are limited to 64 KB in any case.",
			codec: size(1*mb, 64*gb, func(c *Config) *int64 { return &c.QueryBufferLimit }),
		}, {
			Name: "client-output-buffer-limit", Group: groupClients, Redis: "client-output-buffer-limit", Unit: "bytes", Runtime: true,
			Doc:   "Limit on the bytes that a client has not read yet: `normal` for replies, `pubsub` for messages. A client above the limit is closed. Written as Redis writes it, or as one size, which is that of `normal`. A class that is not named stays as it is.",
			codec: outputLimit(1*mb, 64*gb, func(c *Config) *OutputLimits { return &c.OutputBuffer }),
		}, {
			Name: "maxmemory-clients", Group: groupClients, Redis: "maxmemory-clients", Unit: "bytes", Runtime: true,
			Doc:   "Limit on the [memory of all clients together](operations.md#memory-of-clients). At the limit, large commands wait, and the largest stalled clients are closed. A whole percentage is of `memory.limit`. `auto`: an eighth of `memory.limit`, which `CONFIG GET` shows in bytes. 0: no limit.",
			codec: clientMemory(),
		}, {
			Name: "write-timeout", Group: groupClients, Runtime: true,
			Doc:   "Close a client that reads nothing of a waiting reply for this long. It counts anew for each 256 KB: a client that never reads is closed within three times this.",
			codec: duration("a duration from 100ms to 24h, such as 60s", span{lo: 100 * time.Millisecond, hi: 24 * time.Hour}, func(c *Config) *time.Duration { return &c.WriteTimeout }),
		}, {
			Name: "command-timeout", Group: groupClients, Runtime: true,
			Doc:   "Close a client that has begun a command and sends less than 1 KB a second of it for this long.",
			codec: duration("a duration from 100ms to 24h, such as 60s", span{lo: 100 * time.Millisecond, hi: 24 * time.Hour}, func(c *Config) *time.Duration { return &c.CommandTimeout }),
		},
	}
}

func timeSettings() []Setting {
	return []Setting{
		{
			Name: "operation-timeout", Group: groupTime,
			Doc:   "Deadline of an operation that waits for other nodes. A write whose outcome is not known is answered with `TIMEOUT` by then. An operation that is safe to retry may take twice as long, and recovery after a node's death five times. A large operation gets more time, and other operations wait for it: see [Limits](limits.md). The default is below the shortest default of the common client libraries.",
			codec: duration("a duration from 1ms to 10m, such as 800ms", span{lo: time.Millisecond, hi: 10 * time.Minute}, func(c *Config) *time.Duration { return &c.OperationTimeout }),
		}, {
			Name: "close-on-timeout", Group: groupTime, Runtime: true, Ring: true,
			Doc:   "Close a client's connection in place of a `TIMEOUT` reply, as a dying Redis does. Use it for applications that reconnect after a lost connection, but stop at an error reply.",
			codec: boolean(func(c *Config) *bool { return &c.CloseOnTimeout }),
		}, {
			Name: "hints.window", Group: groupTime,
			Doc:   "How long hints are collected for a node that is down. After that, only hints that a write relies on (ANY, SLOPPY) are added.",
			codec: duration("a duration from 1s to 720h, such as 3h", span{lo: time.Second, hi: 30 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.HintsWindow }),
		}, {
			Name: "repair.interval", Group: groupTime, Runtime: true, Ring: true,
			Doc:   "How often the replicas of each partition are compared and repaired, and their deleted and expired keys are purged. `off`: never, so a cluster purges nothing.",
			codec: duration("a duration from 1s to 720h, such as 10m", span{lo: time.Second, hi: 30 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.RepairInterval }).orOff(func(c *Config) *time.Duration { return &c.RepairInterval }),
		}, {
			Name: "cache.grace", Group: groupTime,
			Doc:   "How soon the deleted and expired keys of [a cache](cache.md#cache-prefixes) are purged, even while a node is down. A node that was down for longer may show them again, until they expire.",
			codec: duration("a duration from 1s to 720h, such as 10m", span{lo: time.Second, hi: 30 * 24 * time.Hour}, func(c *Config) *time.Duration { return &c.CacheGrace }),
		}, {
			Name: "clock.max-drift", Group: groupTime,
			Doc:   "How far ahead the clock of another node may be. Its messages with a later stamp are refused and counted.",
			codec: duration("a duration from 10ms to 1h, such as 5s", span{lo: 10 * time.Millisecond, hi: time.Hour}, func(c *Config) *time.Duration { return &c.ClockMaxDrift }),
		}, {
			Name: "shutdown-timeout", Group: groupTime, Redis: "shutdown-timeout", Unit: "seconds",
			Doc:   "How long a stop waits for commands in flight before it closes their connections. Acknowledged writes are flushed in any case.",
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
			Doc:   "`text` is key=value for people, `json` one object a line for programs.",
			codec: enum(func(c *Config) *LogFormat { return &c.LogFormat }, LogText, LogJSON),
		}, {
			Name: "log.file", Group: groupObserving, Redis: "logfile",
			Doc:   "File that log lines are appended to. SIGHUP reopens it, for logrotate. Not set: standard error.",
			codec: filePath("the path of a file", true, func(c *Config) *string { return &c.LogFile }),
		}, {
			Name: "notify-keyspace-events", Group: groupObserving, Redis: "notify-keyspace-events", Runtime: true, Ring: true,
			Doc:   "Which [changes of keys](messages.md#keyspace-events) are published. `K`, `E`: in channels of keys, of events. `g$lshzt`: of all types, strings, lists, sets, hashes, sorted sets, streams. `d`: of JSON documents and Bloom filters. `x` expired, `e` evicted, `n` new, `m` missed by a read. `A`: all but the last two. Not set: none.",
			codec: eventClasses(func(c *Config) *string { return &c.KeyEvents }),
		}, {
			Name: "slowlog-log-slower-than", Group: groupObserving, Redis: "slowlog-log-slower-than", Unit: "microseconds", Runtime: true,
			Doc:   "Commands that take longer than this are kept in SLOWLOG. 0: all, -1: none.",
			codec: duration("whole microseconds such as 10000 or 10ms; -1 is off", span{-time.Microsecond, time.Hour, time.Microsecond}, func(c *Config) *time.Duration { return &c.SlowlogSlowerThan }),
		}, {
			Name: "slowlog-max-len", Group: groupObserving, Redis: "slowlog-max-len", Runtime: true,
			Doc:   "How many commands SLOWLOG keeps.",
			codec: integer(0, 1_000_000, func(c *Config) *int { return &c.SlowlogMaxLen }),
		}, {
			Name: "latency-monitor-threshold", Group: groupObserving, Redis: "latency-monitor-threshold", Unit: "milliseconds", Runtime: true,
			Doc:   "Events that take at least this long are kept for LATENCY. 0: none.",
			codec: duration("whole milliseconds such as 100 or 1s; 0 is off", span{0, time.Hour, time.Millisecond}, func(c *Config) *time.Duration { return &c.LatencyMonitorThreshold }),
		}, {
			Name: "latency-tracking", Group: groupObserving, Redis: "latency-tracking", Runtime: true,
			Doc: "Record the latency of each command. With no, INFO latencystats is empty, and LATENCY HISTOGRAM, " +
				"the metrics and the console get no new latencies of commands.",
			codec: boolean(func(c *Config) *bool { return &c.LatencyTracking }),
		}, {
			Name: "latency-tracking-info-percentiles", Group: groupObserving, Redis: "latency-tracking-info-percentiles", Runtime: true,
			Doc:   "The percentiles that INFO latencystats shows for each command.",
			codec: percentiles(func(c *Config) *Percentiles { return &c.LatencyPercentiles }),
		},
	}
}
