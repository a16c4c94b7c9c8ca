package redisconf

import (
	"slices"
	"strings"
)

// other describes directives that have no setting in Rondo.
type other struct {
	names    string   // as currentName spells them, with spaces between; a * matches any text
	unneeded string   // why they can be dropped
	manual   string   // what to do instead, unless the value is harmless
	harmless []string // in lower case
}

// others is searched from the top, so a name comes before a pattern that matches it.
var others = []other{
	{names: "unixsocketgroup", harmless: []string{""}, manual: "Give the socket's directory this group and the setgid bit."},
	{names: "loadmodule", manual: "Rondo loads no modules, but has JSON and Bloom filters. Run rondo check to find other uses."},
	{names: "daemonize", harmless: []string{"no"}, manual: "Rondo stays in the foreground. Run it as a service: see docs/install.md#run-as-a-service."},
	{names: "supervised", harmless: []string{"no", "auto"}, manual: "Rondo does not notify a supervisor. Use a systemd unit without Type=notify: see docs/install.md#run-as-a-service."},
	{names: "syslog-enabled", harmless: []string{"no"}, manual: "Rondo does not use syslog. Collect its standard error, as systemd does, or set log.file."},
	{names: "replicaof", harmless: []string{"", "no one"}, manual: "No node of Rondo is a master or a replica of another. For copies of the data, run a cluster: see docs/install.md#run-a-cluster."},
	{names: "cluster-enabled", harmless: []string{"no"}, manual: "These settings start a standalone node. For a cluster, add founders, gossip-key and peer-tls: see docs/install.md#run-a-cluster."},
	{names: "min-replicas-to-write", harmless: []string{"0"}, manual: "In a cluster, consistency.write sets how many replicas must have a write. The default is a majority: see docs/consistency.md#choose-a-level."},
	{names: "locale-collate", harmless: []string{"", "c", "posix"}, manual: "Rondo compares strings by their bytes. Check the results of SORT ALPHA and of comparisons in scripts."},
	{names: "rdma-port", harmless: []string{"0"}, manual: "Rondo has no RDMA. Connect these clients over TCP."},
	{names: "gopher-enabled", harmless: []string{"no"}, manual: "Rondo does not serve Gopher. Connect these clients with the Redis protocol."},
	{names: "tls-key-file-pass", harmless: []string{""}, manual: "Rondo cannot read an encrypted key. Decrypt it with openssl pkey, and set tls.key to the new file."},
	{names: "tls-ca-cert-dir", harmless: []string{""}, manual: "Rondo reads authorities from one file. Concatenate the certificates, and set tls.client-ca to that file. If clients need no certificate, set tls.intermediates instead."},
	{names: "tls-auth-clients-user", harmless: []string{"off"}, manual: "A certificate does not log a client in. Give these users passwords."},
	{names: "tls-protocols tls-ciphers tls-ciphersuites", harmless: []string{""}, manual: "Rondo accepts TLS 1.2 and later, with Go's default ciphers. For another choice, put a proxy in front."},
	{names: "tls-cluster tls-replication", harmless: []string{"no"}, manual: "For TLS between nodes, set peer-tls: see docs/security.md#between-nodes."},
	{names: "enable-debug-command enable-module-command enable-protected-configs", unneeded: "Rondo's DEBUG can only sleep, it loads no modules, and CONFIG SET cannot change dir."},
	{
		names:    "tls-client-* tls-dh-params-file tls-prefer-server-ciphers tls-session-* tls-auto-reload-interval",
		unneeded: "Rondo chooses the details of TLS, and reloads certificates by itself. Nodes use peer-tls.",
	}, {
		names: "save appendonly appendfilename appenddirname aof-* auto-aof-* no-appendfsync-on-rewrite dbfilename rdb* stop-writes-on-bgsave-error " +
			"sanitize-dump-payload key-load-delay loading-process-events-interval-bytes shutdown-on-* persistence-available",
		unneeded: "Rondo logs every write, and has no RDB or AOF files. For copies, see docs/backup.md.",
	}, {
		names:    "replica-* repl-* masterauth masteruser min-replicas-max-lag dual-channel-replication-enabled propagation-error-behavior import-mode",
		unneeded: "It concerns replication from a master. Rondo replicates without masters.",
	}, {
		names:    "cluster-* slot-migration-*",
		unneeded: "It concerns Redis Cluster's own protocol. Rondo places slots and handles failures by itself.",
	}, {
		names:    "pidfile always-show-logo set-proc-title proc-title-template oom-score-adj* syslog-* crash-* ignore-warnings *-cpulist",
		unneeded: "It concerns the process of Redis. A service manager runs Rondo.",
	}, {
		names: "activedefrag active-* activerehashing lazyfree-* jemalloc-bg-thread disable-thp hz dynamic-hz io-threads* lookahead " +
			"prefetch-batch-max-size max-new-* hash-seed maxheap heapdir vm-* glueoutputbuf",
		unneeded: "It tunes Redis's memory or threads. Rondo manages both by itself.",
	}, {
		names:    "lfu-* maxmemory-eviction-tenacity",
		unneeded: "Rondo's eviction has fixed parameters. See docs/cache.md.",
	}, {
		names:    "set-max-listpack-* list-max-ziplist-* hash-max-zipmap-*",
		unneeded: "Rondo encodes its data in its own way.",
	}, {
		names:    "tcp-backlog bind-source-addr socket-mark-id mptcp rdma-*",
		unneeded: "Rondo uses plain TCP sockets with the defaults of the system.",
	}, {
		names: "slowlog-entry-* commandlog-* key-memory-histograms log-timestamp-format hide-user-data-from-log " +
			"extended-redis-compatibility",
		unneeded: "Rondo's logs and statistics have no such option. See docs/monitoring.md.",
	}, {
		names:    "lua-replicate-commands lua-enable-insecure-api",
		unneeded: "Rondo runs scripts as Redis 7.0 does by default.",
	},
}

func findOther(key string) *other {
	for i := range others {
		if matchesAny(others[i].names, key) {
			return &others[i]
		}
	}
	return nil
}

func matchesAny(patterns, key string) bool {
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool {
		head, tail, wild := strings.Cut(pattern, "*")
		return pattern == key || wild && strings.HasPrefix(key, head) && strings.HasSuffix(key, tail)
	})
}

// isModuleSetting recognizes module.name, and the settings of the modules and types that come with Redis 8.
func isModuleSetting(key string) bool {
	_, isSetting := (&entry{key: key}).setting()
	return !isSetting && (strings.Contains(key, ".") || matchesAny("search-* ts-* bf-* cf-* json-* vset-* array-* stream-idmp-*", key))
}

func isSecret(key string) bool { return matchesAny("masterauth *-pass hash-seed", key) }
