package bench

import (
	"slices"
	"strings"
)

// Command is what a cell of a comparison sends.
type Command string

// Ping, and the commands on strings.
const (
	Ping    Command = "ping"
	Set     Command = "set"
	Get     Command = "get"
	GetMiss Command = "get_miss"  // a key that never was there
	SetEx   Command = "set_ex"    // a key that is there gets another value and a TTL
	IncrNew Command = "incr_new"  // a new key each time
	IncrHot Command = "incr_hot"  // the same key for all clients; measured only where it is asked for
	Expire  Command = "expire"    // a key that is there gets a TTL
	SetNXEx Command = "set_nx_ex" // a new key each time, with a TTL
	Del     Command = "del"       // a key that is there; see side.refill
	Get10K  Command = "get_10k"   // keys of their own, one for largeShare others
	Set10K  Command = "set_10k"
)

// Transfer is a script that moves an amount between two random accounts. It is measured only where it is asked for.
const Transfer Command = "transfer"

// transferScript has no blanks, because a request is split into words.
const transferScript = "redis.call('DECRBY',KEYS[1],1);return(redis.call('INCRBY',KEYS[2],1))"

// Commands on collections. Each family has a tenth as many keys as the strings, with elementsEach elements each. The keys are loaded when
// the first cell needs them. Lists and sorted sets are measured only where they are asked for.
const (
	HSet      Command = "hset"      // a field that is there gets another value
	HGet      Command = "hget"      // one field
	HGetAll   Command = "hgetall"   // all fields
	SAdd      Command = "sadd"      // a member that is new, but for one in a hundred thousand
	SIsMember Command = "sismember" // a member that is there
	SPop      Command = "spop"      // one of elementsEach members; see side.refill
	LPush     Command = "lpush"
	RPush     Command = "rpush"
	LPop      Command = "lpop"
	RPop      Command = "rpop"
	ZAdd      Command = "zadd" // a member that is there gets another score
	ZPopMin   Command = "zpopmin"

	// The first so many elements of a list of rangeMost.
	LRange100 Command = "lrange_100"
	LRange300 Command = "lrange_300"
	LRange500 Command = "lrange_500"
	LRange600 Command = "lrange_600"
)

const (
	keyPrefix    = "key:" // the one that redis-benchmark uses
	hotKey       = "hot"
	elementsEach = 10
	newMembers   = 1_000_000 // of each set, for SADD to choose from
	maxScore     = 1_000_000
	rangeMost    = 600
	rangeLists   = 100
	largeSize    = 10 << 10
	largeShare   = 100
	// largeMost bounds the requests of all rounds of a Set10K cell, by ending turns early: Redis keeps them in its log, 10 GB.
	largeMost = 1_000_000
	// unusedKeys is how many numbers absent and new keys are taken from: more than any run sends, within load.KeyDigits.
	unusedKeys = 1 << 38
	// longTTL, in seconds, outlasts any run.
	longTTL = "86400"
)

// keySpace is a family of keys that some commands share.
type keySpace struct {
	prefix    string
	keys      int64
	valueSize int
	load      string // the request that makes one key; empty if the keys need no loading before a cell
}

// commandRow describes a command. Requests are words; see requests.compile for those in angle brackets.
type commandRow struct {
	command Command
	request string
	space   keySpace
	refill  string // the request that puts back what the command took; see Command.pops
}

// commandTable has all commands, in the order in which they are measured.
func (o Options) commandTable() []commandRow {
	const set, get, sadd, rpush = "SET <key> <value>", "GET <key>", "SADD <key> <spare>", "RPUSH <key> <value>"
	unused := func(name string) keySpace { return keySpace{name + keyPrefix, unusedKeys, o.ValueSize, ""} }
	// An element is shorter than a string, as what a program keeps in one field is.
	collection := func(name, verb, element string) keySpace {
		return keySpace{name + keyPrefix, max(o.Keys/elementsEach, 1), max(o.ValueSize/5, 1), verb + " <key>" + strings.Repeat(" "+element, elementsEach)}
	}
	var (
		small  = keySpace{keyPrefix, o.Keys, o.ValueSize, ""}
		large  = keySpace{"large:" + keyPrefix, max(o.Keys/largeShare, 1), largeSize, set}
		hashes = collection("hash:", "HSET", "<next> <value>")
		sets   = collection("set:", "SADD", "<next>")
		lists  = collection("list:", "RPUSH", "<value>")
		queues = collection("queue:", "RPUSH", "<value>")
		ranges = keySpace{"range:" + keyPrefix, min(lists.keys, rangeLists), lists.valueSize, "RPUSH <key>" + strings.Repeat(" <value>", rangeMost)}
	)
	return []commandRow{
		{Ping, "PING", small, ""},
		{Set, set, small, ""},
		{Get, get, small, ""},
		{GetMiss, get, unused("nil:"), ""},
		{SetEx, set + " EX " + longTTL, small, ""},
		{IncrNew, "INCR <key>", unused("incr:"), ""},
		{IncrHot, "INCR " + hotKey, small, ""},
		{Transfer, "EVAL " + transferScript + " 2 <near> <far>", small, ""},
		{Expire, "EXPIRE <key> " + longTTL, small, ""},
		{SetNXEx, set + " NX EX " + longTTL, unused("nx:"), ""},
		{Del, "DEL <key>", small, set},
		{Get10K, get, large, ""},
		{Set10K, set, large, ""},
		{HSet, "HSET <key> <old> <value>", hashes, ""},
		{HGet, "HGET <key> <old>", hashes, ""},
		{HGetAll, "HGETALL <key>", hashes, ""},
		{SAdd, "SADD <key> <new>", sets, ""},
		{SIsMember, "SISMEMBER <key> <old>", sets, ""},
		{SPop, "SPOP <key>", collection("pop:", "SADD", "<next>"), sadd},
		{LPush, "LPUSH <key> <value>", lists, ""},
		{RPush, rpush, lists, ""},
		{LPop, "LPOP <key>", queues, rpush},
		{RPop, "RPOP <key>", queues, rpush},
		{ZAdd, "ZADD <key> <score> <old>", collection("zset:", "ZADD", "<score> <next>"), ""},
		{ZPopMin, "ZPOPMIN <key>", collection("zpop:", "ZADD", "<score> <next>"), "ZADD <key> <score> <spare>"},
		{LRange100, "LRANGE <key> 0 99", ranges, ""},
		{LRange300, "LRANGE <key> 0 299", ranges, ""},
		{LRange500, "LRANGE <key> 0 499", ranges, ""},
		{LRange600, "LRANGE <key> 0 599", ranges, ""},
	}
}

// row returns the row of a command. REQUIRES: the command is one of allCells.
func (o Options) row(c Command) commandRow {
	table := o.commandTable()
	return table[slices.IndexFunc(table, func(r commandRow) bool { return r.command == c })]
}

// stringCommands are in the order in which they are measured.
func stringCommands() []Command {
	return []Command{Set, Get, GetMiss, SetEx, IncrNew, Expire, SetNXEx, Del, Get10K, Set10K}
}

// allCells are the cells that can be asked for.
func allCells() (cells []Cell) {
	for _, row := range (Options{}).commandTable() {
		cells = append(cells, cellsOf(row.command)...)
	}
	return cells
}

// onRequest reports whether a cluster is measured with the command only if a filter names it. Only the raw client can send these commands.
func (c Command) onRequest() bool { return c == IncrHot || c == Transfer }

func (c Command) creates() bool { return c == IncrNew || c == SetNXEx }

// pops reports whether a command takes an element or a key away, so that it has to be refilled.
func (c Command) pops() bool { return Options{}.row(c).refill != "" }

// litters reports whether a command leaves keys, TTLs, tombstones or gigabytes of log that other commands would pay for.
func (c Command) litters() bool {
	return slices.Contains([]Command{SetEx, IncrNew, Transfer, Expire, SetNXEx, Del, Set10K}, c)
}
