package check

import (
	"slices"
	"strings"
)

// difference is a way in which Rondo serves commands differently from Redis. It repeats a page of the manual in short.
type difference struct {
	subject  string
	commands string // with spaces between; a container stands for all its subcommands
	// applies, if set, makes the difference depend on a master's facts instead of its commands.
	applies func(*master) bool
	text    string
	page    string
}

const (
	scripts       = "eval evalsha eval_ro evalsha_ro fcall fcall_ro"
	replyPage     = "docs/differences.md"
	nodeDeathPage = "docs/consistency.md#when-a-node-dies"
)

// everywhere has the differences of a standalone node and of a cluster, the most serious first. Neither table names a command that
// the check itself sends, so a second run finds no more than the first.
var everywhere = []difference{
	{subject: "Limits of scripts", commands: scripts, page: "docs/scripts.md#limits",
		text: "A script is ended after 5 s or at 64 MB, and then writes nothing. Redis lets it run."},
	{subject: "Lua", commands: scripts, page: "docs/differences.md#scripts",
		text: "pairs and cjson.encode order keys differently. TIME stands still in a script. A library's local variables start anew in each call."},
	{subject: "SWAPDB", commands: "swapdb", page: "docs/limits.md#values-and-commands",
		text: "It works only on a standalone node, and only for up to 50,000 keys."},
	{subject: "DEBUG", commands: "debug", page: replyPage, text: "Only DEBUG SLEEP works."},
	{subject: "SCRIPT DEBUG", commands: "script|debug", page: "docs/differences.md#scripts", text: "There is no debugger."},
	{subject: "Eviction", applies: evicts, page: "docs/cache.md",
		text: "maxmemory limits the data on disk, not the memory. Keys are evicted in the background, so the data can briefly exceed the limit."},
	{subject: "Order of hash fields", commands: "hgetall hkeys hvals", page: "docs/commands.md#hashes-and-sets",
		text: "Fields are sorted by name. Redis returns those of a small hash in the order of their first write."},
	{subject: "Trimming of streams", commands: "xadd xtrim", page: "docs/streams.md#trimming",
		text: "MAXLEN and MINID trim exactly, even with ~. Redis may keep more entries."},
	{subject: "Blocking pops", commands: "blpop brpop blmpop blmove brpoplpush", page: "docs/commands.md#lists",
		text: "In a cluster, a pushed element is visible for a moment before the waiting client pops it, so a script or a concurrent pop may take it."},
	{subject: "WATCH", commands: "watch", page: replyPage,
		text: "EXEC fails if SADD or ZADD has added an existing member. In a cluster, a flush or a purge can fail it for a missing key."},
	{subject: "LCS", commands: "lcs", page: "docs/limits.md#values-and-commands",
		text: "By default it accepts two strings of 4 KB, where Redis accepts 11 KB."},
	{subject: "SORT", commands: "sort sort_ro", page: "docs/commands.md#sort", text: "One command looks up at most 100,000 values for BY and GET."},
	{subject: "Geo searches", commands: "geosearch geosearchstore georadius georadius_ro georadiusbymember georadiusbymember_ro", page: replyPage,
		text: "Without ASC, DESC or COUNT, the members come in another order."},
	{subject: "OBJECT IDLETIME", commands: "object|idletime", page: "docs/cache.md#idle-times",
		text: "It works only with an LRU policy and a maxmemory above 0."},
	{subject: "Encodings", commands: "object|encoding object|refcount", page: replyPage,
		text: "The encoding depends only on the value, not on its history. The reference count is always 1."},
	{subject: "MIGRATE", commands: "migrate", page: "docs/export.md#migrate",
		text: "It is refused in MULTI and scripts, uses no TLS, and fails if a key changes meanwhile."},
	{subject: "Modules", applies: hasModules, page: "docs/commands.md#refused",
		text: "The source has loaded modules. Of their types, Rondo has only JSON documents and Bloom filters."},
}

// inCluster has the further differences of a cluster, the most serious first.
var inCluster = []difference{
	{subject: "New errors", applies: func(*master) bool { return true }, page: "docs/consistency.md#errors",
		text: "While nodes fail, a command can return UNAVAILABLE or TIMEOUT. After TIMEOUT it is unknown whether a write has happened."},
	{subject: "Locks", applies: mayLock, page: "docs/queues.md#when-a-lock-needs-linear",
		text: "The statistics do not show whether a write takes a lock, as SET with NX can. After a power cut of a majority of the replicas, " +
			"a lock can be granted twice. To prevent that, give the keys of locks the level LINEAR."},
	{subject: "Scripts", commands: scripts, page: "docs/scripts.md#in-a-cluster",
		text: "A script may be evaluated several times, so a slow script locks its keys for longer. Only the last evaluation has an effect."},
	{subject: "Commands on all keys in scripts", commands: scripts, page: "docs/scripts.md#keys-scan-and-other-commands-on-all-keys",
		text: "KEYS, SCAN, DBSIZE, RANDOMKEY, FLUSHDB and FLUSHALL can miss a key that another client creates while the script runs."},
	{subject: "SWAPDB", commands: "swapdb", page: "docs/commands.md#swapdb", text: "A cluster refuses it."},
	{subject: "Several keys in one command", commands: "mget mset", page: "docs/transactions.md#what-is-atomic",
		text: "At the default level they are atomic, but MSET over several slots takes more round trips. Below QUORUM they run slot by slot."},
	{subject: "Writes that cannot be repeated", page: nodeDeathPage,
		commands: "incr incrby incrbyfloat increx decr decrby append hincrby hincrbyfloat zincrby lpush rpush spop getdel getset xadd",
		text:     "At the default level they run exactly once, even if another node dies. A retry after TIMEOUT or a lost connection can apply them twice."},
	{subject: "Pops", commands: "lpop rpop lmpop blpop brpop blmpop lmove blmove rpoplpush brpoplpush zpopmin zpopmax zmpop bzpopmin bzpopmax bzmpop",
		page: nodeDeathPage, text: "At the default level a pop runs exactly once. Below QUORUM, an element can be delivered twice if a node dies."},
	{subject: "Late entries of streams", commands: "xread xrange", page: "docs/streams.md#late-entries",
		text: "After a failure, an entry can appear below an id that you have read. Use a consumer group if you need every entry."},
	{subject: "Consumer groups", commands: "xreadgroup", page: "docs/streams.md#in-a-cluster",
		text: "A group delivers a late entry out of order. Below QUORUM, it can deliver an entry twice after a network split."},
	{subject: "Transactions over several slots", page: "docs/limits.md#transactions",
		commands: "exec " + scripts + " rename renamenx copy smove lmove blmove rpoplpush brpoplpush sinter sunion sdiff sinterstore sunionstore sdiffstore " +
			"zunionstore zinterstore bitop pfmerge",
		text: "They are atomic, but take more round trips, and may touch at most 1,000,000 keys. Give busy keys that belong together one hash tag."},
	{subject: "Keyspace events", applies: publishesEvents, page: "docs/pubsub.md#keyspace-events",
		text: "On the cluster port, a subscriber gets only one node's events. Use the forwarding port."},
	{subject: "Eviction", applies: evicts, page: "docs/cache.md#in-a-cluster",
		text: "maxmemory counts all replicas that a node stores. At the default level, eviction needs a quorum."},
	{subject: "Client-side caching", commands: "client|tracking", page: "docs/pubsub.md#client-side-caching",
		text: "While a node is unreachable, a cached value can be stale for one or two seconds."},
	{subject: "Commands on all keys", commands: "keys dbsize randomkey", page: "docs/commands.md#keys-in-several-slots",
		text: "On the cluster port, SCAN, KEYS, DBSIZE and RANDOMKEY cover only one node's slots. Use the forwarding port."},
	{subject: "Pub/sub", commands: "publish pubsub", page: "docs/pubsub.md",
		text: "On the cluster port, the replies count only the subscribers of one node. Messages reach all nodes."},
}

func evicts(m *master) bool {
	return m.info.Int("maxmemory") > 0 && !slices.Contains([]string{"", "noeviction"}, m.info["maxmemory_policy"])
}

// mayLock reports calls that could take a lock. Most of them are plain writes, so the report does not count them.
func mayLock(m *master) bool {
	return len(uses(m.calls(), "set", "setnx", "msetnx", "hsetnx", "delex", "delifeq")) > 0
}

func publishesEvents(m *master) bool { return m.config["notify-keyspace-events"] != "" }

// hasModules ignores the modules that are part of every Redis 8 and Valkey 9, and the module that Rondo has in full.
func hasModules(m *master) bool {
	return slices.ContainsFunc(m.modules, func(name string) bool { return name != "vectorset" && name != "lua" && name != "ReJSON" })
}

func (r *Report) judgeDifferences(calls map[string]int64, masters []*master) {
	for list, table := range map[*[]Finding][]difference{&r.Differs: everywhere, &r.DiffersInCluster: inCluster} {
		for _, d := range table {
			used := uses(calls, strings.Fields(d.commands)...)
			if len(used) > 0 || d.applies != nil && slices.ContainsFunc(masters, d.applies) {
				add(list, Finding{Subject: d.subject, Text: d.text, Commands: used, Page: d.page})
			}
		}
	}
}
