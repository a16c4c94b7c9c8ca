package server

import (
	"slices"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/export"
)

// row is one command that is not an operation on keys. It says what runs the command, or why it is refused. Commands on keys have
// their rows in package command.
type row struct {
	// name is the full name in lower case, for a subcommand "client|kill". The command's facts are found by it. A container
	// needs no row of its own.
	name string
	run  handler
	// free: the command may run before the earlier commands of its batch are answered, and does not change how replies are sent.
	// So the operations around it share one wait.
	free bool
	// prepares: the command may change how later commands on keys run, or who gets their messages. See execution.
	prepares bool
	// reveals: the reply or its pushes can name keys or secrets, although no category of the command says so.
	reveals bool
	// changesScripts: the command may change the code that EVALSHA or FCALL runs.
	changesScripts bool
	// allKeys: the command lists, counts or deletes all keys, and a script can run it.
	allKeys bool
	// describes: the command changes nothing, locks no partition, and needs only the server, the port and the database of its session.
	// So a script can call it, at any node and any number of times.
	describes bool
	// inMulti: the command runs at once within MULTI instead of being queued.
	inMulti bool
	// at: the arguments from the third on are another command, which is to run.
	at bool
	// levels: a consistency level matters to the command.
	levels bool
	// pushes: the replies are pushes, so they are sent even if the client wants no replies.
	pushes bool
	// confined: a RESP2 client that has subscribed to something may run the command, as those with pushes.
	confined bool
	// refused: why Rondo refuses this command of Redis, and what to use instead.
	refused string
	// driver: the command is an operation on keys that waits and splits in its own way. Such a row has no other field but its name.
	driver *driver
}

// driver runs a command on keys whose row in package command has SplitOwn and a Timeout.
type driver struct {
	// split divides the command into one part for each slot, and sets how their replies are joined. The parser has accepted the arguments.
	split func(layout command.Layout, c executor.Invocation) *executor.Scatter
	// waits returns the function that gives the command's step its reply; nil if the command does not wait with these arguments.
	waits func(args [][]byte) func(blocking)
}

// rows returns all rows. To serve another command, add a row here; its facts come from package resp. A command or subcommand
// without a row gets the error that Redis gives for unknown ones.
func rows() []row {
	all := slices.Concat(connectionRows(), pubsubRows(), keyspaceRows(), adminRows(), containerRows(), scriptRows(), streamRows(), refusedRows())
	return withActionLog(all)
}

// The reasons for refusing commands of Redis, and what to use instead.
const (
	whyDurable    = "every write is handed to the log before it is acknowledged; choose when the log is synced with the 'durability' setting (always, everysec, no)"
	whySave       = whyDurable + "; for a copy of the data, run 'rondo admin backup'"
	whyNoRoles    = "no node is a master or a replica of another; nodes join a ring with 'rondo server --join'"
	whyNoFailover = "other replicas take over when a node stops; to take a node out for good, run 'rondo admin node leave'"
	whySlots      = "slots are placed by the ring itself; see 'rondo admin ring' for plans"
	whyEpoch      = "the cluster decides its epochs; 'rondo admin ring status' shows the current epoch"
	whyModule     = "modules cannot be loaded; JSON and Bloom filters are built in, and FUNCTION LOAD adds your own code"
	whyACLFile    = "there is no ACL file; ACL SETUSER and ACL DELUSER are durable at once, on all nodes"
)

func connectionRows() []row {
	return []row{
		{name: "ping", run: pingCommand, free: true, confined: true},
		{name: "echo", run: echoCommand, free: true},
		{name: "time", run: timeCommand, free: true},
		{name: "select", run: selectCommand, free: true},

		{name: "at", at: true},
		{name: "consistency", run: consistencyCommand, free: true},

		{name: "readonly", run: onRing(readOnlyCommand), free: true},
		{name: "readwrite", run: onRing(readOnlyCommand), free: true},
		{name: "asking", run: onRing(askingCommand), free: true},

		{name: "auth", run: authCommand, prepares: true},
		{name: "hello", run: helloCommand, prepares: true},
		{name: "reset", run: resetCommand, inMulti: true, confined: true},
		{name: "quit", run: quitCommand, inMulti: true, confined: true},

		{name: "multi", run: multiCommand, inMulti: true},
		{name: "exec", run: execCommand, inMulti: true},
		{name: "discard", run: discardCommand, inMulti: true},
		{name: "watch", run: watchCommand, inMulti: true},
		{name: "unwatch", run: unwatchCommand, free: true},
	}
}

func keyspaceRows() []row {
	return []row{
		{name: "scan", run: scanCommand, allKeys: true, levels: true},
		{name: "keys", run: keysCommand, allKeys: true, levels: true},
		{name: "keyinfo", run: keyInfoCommand},
		{name: "randomkey", run: randomKeyCommand, allKeys: true, levels: true},
		{name: "dbsize", run: dbSizeCommand, allKeys: true, levels: true},
		{name: "flushdb", run: flushDBCommand, allKeys: true, levels: true},
		{name: "flushall", run: flushAllCommand, allKeys: true, levels: true},
		{name: "migrate", run: migrateCommand, inMulti: true, levels: true},
		{name: "replconf", run: replConfCommand},
		{name: "sync", run: syncCommand, levels: true},
		{name: "wait", run: waitCommand},
		{name: "waitaof", run: waitAOFCommand},
	}
}

func adminRows() []row {
	return []row{
		{name: "debug", run: debugCommand, reveals: true},
		{name: "info", run: infoCommand},
		{name: "lastsave", run: lastsaveCommand, free: true, describes: true},
		{name: "monitor", run: monitorCommand, reveals: true},
		{name: "role", run: roleCommand, free: true},
		{name: "shutdown", run: shutdownCommand},
	}
}

func containerRows() []row {
	return []row{
		{name: "acl|cat", run: aclCat},
		{name: "acl|deluser", run: aclDelUser, prepares: true},
		{name: "acl|dryrun", run: aclDryRun},
		{name: "acl|genpass", run: aclGenPass},
		{name: "acl|getuser", run: aclGetUser, reveals: true},
		{name: "acl|help", run: helpCommand},
		{name: "acl|list", run: aclList, reveals: true},
		{name: "acl|load", refused: whyACLFile},
		{name: "acl|log", run: aclLog, reveals: true},
		{name: "acl|save", refused: whyACLFile},
		{name: "acl|setuser", run: aclSetUser, prepares: true},
		{name: "acl|users", run: aclUsers},
		{name: "acl|whoami", run: aclWhoAmI},

		{name: "client|caching", run: clientCaching, prepares: true},
		{name: "client|capa", run: clientCapa},
		{name: "client|getname", run: clientGetName},
		{name: "client|getredir", run: clientGetRedir},
		{name: "client|help", run: helpCommand},
		{name: "client|id", run: clientID},
		{name: "client|info", run: clientInfoLine},
		{name: "client|kill", run: clientKill},
		{name: "client|list", run: clientList},
		{name: "client|no-evict", run: clientSwitch},
		{name: "client|no-touch", run: clientSwitch},
		{name: "client|pause", run: clientPause},
		{name: "client|reply", run: clientReply},
		{name: "client|setinfo", run: clientSetInfo},
		{name: "client|setname", run: clientSetName},
		{name: "client|tracking", run: clientTracking, prepares: true, reveals: true},
		{name: "client|trackinginfo", run: clientTrackingInfo},
		{name: "client|unblock", run: clientUnblock},
		{name: "client|unpause", run: clientUnpause},

		{name: "cluster|addslots", refused: whySlots},
		{name: "cluster|addslotsrange", refused: whySlots},
		{name: "cluster|bumpepoch", refused: whyEpoch},
		{name: "cluster|count-failure-reports", run: onRing(clusterFailureReports), describes: true},
		{name: "cluster|countkeysinslot", run: onRing(clusterKeysInSlot), allKeys: true, levels: true},
		{name: "cluster|delslots", refused: whySlots},
		{name: "cluster|delslotsrange", refused: whySlots},
		{name: "cluster|failover", refused: whyNoFailover},
		{name: "cluster|flushslots", refused: whySlots},
		{name: "cluster|forget", refused: "nodes leave by a plan; use 'rondo admin ring'"},
		{name: "cluster|getkeysinslot", run: onRing(clusterKeysInSlot), allKeys: true, levels: true},
		{name: "cluster|help", run: onRing(helpCommand)},
		{name: "cluster|info", run: onRing(clusterInfo)},
		{name: "cluster|keyslot", run: onRing(clusterKeySlot), describes: true},
		{name: "cluster|links", run: onRing(clusterLinks), describes: true},
		{name: "cluster|meet", refused: "nodes find each other by gossip; start the new node with 'rondo server --join'"},
		{name: "cluster|myid", run: onRing(clusterMyID), describes: true},
		{name: "cluster|myshardid", run: onRing(clusterMyShardID), describes: true},
		{name: "cluster|nodes", run: onRing(clusterMap)},
		{name: "cluster|replicas", run: onRing(clusterReplicas), describes: true},
		{name: "cluster|replicate", refused: whyNoRoles},
		{name: "cluster|reset", refused: "run 'rondo admin node leave'; a node gets a new identity from an empty data directory"},
		{name: "cluster|saveconfig", refused: "the cluster stores its membership at each change; 'rondo admin ring status' shows it"},
		{name: "cluster|set-config-epoch", refused: whyEpoch},
		{name: "cluster|setslot", refused: whySlots},
		{name: "cluster|shards", run: onRing(clusterMap)},
		{name: "cluster|slaves", run: onRing(clusterReplicas), describes: true},
		{name: "cluster|slots", run: onRing(clusterMap)},

		{name: "command", run: commandRows, describes: true},
		{name: "command|count", run: commandCount, describes: true},
		{name: "command|docs", run: commandDocs, describes: true},
		{name: "command|getkeys", run: commandGetKeys, describes: true},
		{name: "command|getkeysandflags", run: commandGetKeys, describes: true},
		{name: "command|help", run: helpCommand},
		{name: "command|info", run: commandInfo, describes: true},
		{name: "command|list", run: commandList, describes: true},

		{name: "config|get", run: configGet, reveals: true},
		{name: "config|help", run: helpCommand},
		{name: "config|resetstat", run: configResetStat},
		{name: "config|rewrite", run: configRewrite},
		{name: "config|set", run: configSet, prepares: true},
		{name: "config|source", run: configSource},
		{name: "config|unset", run: configUnset, prepares: true},

		{name: "json.debug|help", run: helpCommand},

		{name: "latency|doctor", run: latencyDoctor},
		{name: "latency|graph", run: latencyGraph},
		{name: "latency|help", run: helpCommand},
		{name: "latency|histogram", run: latencyHistogram},
		{name: "latency|history", run: latencyHistory},
		{name: "latency|latest", run: latencyLatest},
		{name: "latency|reset", run: latencyReset},

		{name: "memory|doctor", run: memoryDoctor, describes: true},
		{name: "memory|help", run: helpCommand},
		{name: "memory|malloc-stats", run: memoryMallocStats, describes: true},
		{name: "memory|purge", run: memoryPurge},
		{name: "memory|stats", run: memoryStats, describes: true},

		{name: "module|help", run: helpCommand},
		{name: "module|list", run: moduleList},
		{name: "module|load", refused: whyModule},
		{name: "module|loadex", refused: whyModule},
		{name: "module|unload", refused: whyModule},

		{name: "object|help", run: helpCommand}, // the other subcommands are operations on a key

		{name: "slowlog|get", run: slowlogGet, reveals: true, describes: true},
		{name: "slowlog|help", run: helpCommand},
		{name: "slowlog|len", run: slowlogLen, describes: true},
		{name: "slowlog|reset", run: slowlogReset},
	}
}

func refusedRows() []row {
	return []row{
		{name: "bgrewriteaof", refused: whyDurable},
		{name: "bgsave", refused: whySave},
		{name: "save", refused: whySave},

		{name: "pfdebug", refused: "it is an internal command of Redis; GET returns the bytes of a HyperLogLog"},
		{name: "pfselftest", refused: "it is an internal command of Redis; 'rondo admin scrub' checks the stored data"},

		{name: "failover", refused: whyNoFailover},
		{name: "psync", refused: export.WhyNoReplica},
		{name: "replicaof", refused: whyNoRoles},
		{name: "slaveof", refused: whyNoRoles},
	}
}
