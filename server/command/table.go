package command

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Command is one command on keys: a row of the table, and all that this package and package server know of it.
type Command struct {
	// Name is in lower case; a subcommand as "object|encoding". By it the facts are found.
	Name  string
	Parse Parser
	Split Split
	Hits  Hits
	Use   Use
	// Heads says that the usual form has object.ReadSet.Heads. A pipeline reads ahead before its commands are parsed.
	Heads bool
	// Timeout is set for a command that waits when there is nothing yet. Parse gives what it does at once, which is all that it does in a
	// transaction; its reply is then nil, and the server tries again after each write of one of the keys.
	Timeout Timeout
	// notify makes the keyspace events of a write; nil: its event has the name of the command.
	notify notifier

	// Facts are arity, flags, places of the keys and documentation.
	Facts *resp.Command
}

// commands are the rows. To serve another command, write one here: its facts come from package resp.
func commands(l Limits) []Command {
	rows := slices.Concat(stringCommands(l), bitmapCommands(l), hyperLogLogCommands(l), geoCommands(), keyCommands(l), payloadCommands(l))
	for _, t := range collectionTypes {
		if t != nil {
			rows = append(rows, t.commands(l)...)
		}
	}
	return rows
}

func stringCommands(l Limits) []Command {
	return []Command{
		{Name: "get", Parse: parseGet, Hits: HitUnlessNil},
		{Name: "getdel", Parse: onlyKey(object.TypeString, evalGetDel), Hits: HitUnlessNil, Use: UseNone},
		{Name: "getex", Parse: parseGetEx, Hits: HitUnlessNil, notify: notifyExpiry},
		{Name: "getset", Parse: parseGetSet, Hits: HitUnlessNil, notify: notifyAs("set")},
		{Name: "mget", Parse: parseMGet, Split: SplitArray, Hits: HitEach},
		{Name: "digest", Parse: onlyKey(object.TypeString, evalDigest), Hits: HitUnlessNil},
		{Name: "strlen", Parse: parseStrlen, Hits: HitSeen, Heads: true},
		{Name: "getrange", Parse: parseGetRange, Hits: HitSeen},
		{Name: "substr", Parse: parseGetRange, Hits: HitSeen},

		{Name: "set", Parse: parseSet, Hits: HitWithGet, Heads: true},
		{Name: "setnx", Parse: parseMSetNX, notify: notifyAs("set"), Heads: true},
		{Name: "setex", Parse: setExpiring("setex", afterSeconds), notify: notifyAs("set"), Heads: true},
		{Name: "psetex", Parse: setExpiring("psetex", afterMillis), notify: notifyAs("set"), Heads: true},
		{Name: "mset", Parse: parseMSet, Split: SplitPairs, notify: notifyPairs, Heads: true},
		{Name: "msetex", Parse: parseMSetEx, notify: notifyPairs, Heads: true},
		{Name: "lcs", Parse: l.parseLCS, Hits: HitSeen},
		{Name: "msetnx", Parse: parseMSetNX, notify: notifyPairs, Heads: true},
		{Name: "append", Parse: l.parseAppend, notify: notifyString("append")},
		{Name: "setrange", Parse: l.parseSetRange, notify: notifyString("setrange")},

		{Name: "getctx", Parse: parseGetCtx, Hits: HitIfValues},
		{Name: "delctx", Parse: parseDelCtx, notify: notifyDelCtx},

		{Name: "incr", Parse: parseIncr, notify: notifyAs("incrby")},
		{Name: "decr", Parse: parseDecr, notify: notifyAs("incrby")},
		{Name: "incrby", Parse: parseIncrBy},
		{Name: "decrby", Parse: parseDecrBy, notify: notifyAs("incrby")},
		{Name: "incrbyfloat", Parse: parseIncrByFloat},
		{Name: "increx", Parse: parseIncrEx, notify: notifyIncrEx},
	}
}

func keyCommands(l Limits) []Command {
	const anyType = object.TypeNone
	return []Command{
		{Name: "del", Parse: onlyHeads(evalDelete), Split: SplitSum, Use: UseNone, Heads: true},
		{Name: "unlink", Parse: onlyHeads(evalDelete), Split: SplitSum, Use: UseNone, Heads: true},
		{Name: "delex", Parse: parseDelEx},
		{Name: "delifeq", Parse: parseDelIfEq},
		{Name: "exists", Parse: onlyHeads(evalExists), Split: SplitSum, Hits: HitCount, Use: UseNone, Heads: true},
		{Name: "touch", Parse: onlyHeads(evalExists), Split: SplitSum, Hits: HitCount, Use: UseAlways, Heads: true},
		{Name: "type", Parse: onlyKey(anyType, evalType), Hits: HitUnlessNone, Use: UseNone, Heads: true},
		{Name: "rename", Parse: renaming(true), notify: notifyTransfer("rename")},
		{Name: "sort", Parse: l.sorting("sort"), Hits: HitSeen, notify: notifyAs("sortstore")},
		{Name: "sort_ro", Parse: l.sorting("sort_ro"), Hits: HitSeen},
		{Name: "renamenx", Parse: renaming(false), notify: notifyTransfer("rename")},
		{Name: "copy", Parse: parseCopy, Hits: HitSeen, notify: notifyTransfer("copy")},
		{Name: "move", Parse: parseMove, notify: notifyTransfer("move")},
		{Name: "swapdb", Parse: l.parseSwapDB},

		{Name: "expire", Parse: expiring("expire", afterSeconds), notify: notifyExpiry},
		{Name: "pexpire", Parse: expiring("pexpire", afterMillis), notify: notifyExpiry},
		{Name: "expireat", Parse: expiring("expireat", atSeconds), notify: notifyExpiry},
		{Name: "pexpireat", Parse: expiring("pexpireat", atMillis), notify: notifyExpiry},
		{Name: "persist", Parse: parsePersist, notify: notifyExpiry},
		{Name: "ttl", Parse: onlyKey(anyType, timeLeft(afterSeconds)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},
		{Name: "pttl", Parse: onlyKey(anyType, timeLeft(afterMillis)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},
		{Name: "expiretime", Parse: onlyKey(anyType, timeLeft(atSeconds)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},
		{Name: "pexpiretime", Parse: onlyKey(anyType, timeLeft(atMillis)), Hits: HitUnlessMinus2, Use: UseNone, Heads: true},

		{Name: "object|encoding", Parse: l.parseEncoding, Hits: HitUnlessNil, Use: UseNone},
		{Name: "object|refcount", Parse: onlyKey(anyType, ifThere(resp.Int(1))), Hits: HitUnlessNil, Use: UseNone},
		{Name: "object|idletime", Parse: l.parseIdleTime, Hits: HitSeen, Use: UseAsks},
		{Name: "object|freq", Parse: parseFrequency, Hits: HitSeen, Use: UseAsks},
		{Name: "memory|usage", Parse: parseMemoryUsage, Use: UseNone},
	}
}

// Split is how a command over several slots is done in parts, one a slot, on a ring of several nodes.
type Split uint8

// The ways to split.
const (
	SplitNone  Split = iota // not at all: the keys must be of one slot
	SplitArray              // MGET: a reply an argument, gathered in order
	SplitSum                // DEL: the sum of the replies
	SplitPairs              // MSET: every second argument is a key, and the reply is OK
	SplitOwn                // in a way of its own: the command has a driver in package server
)

// Table is the commands on keys by name.
type Table map[string]*Command

// New returns the table of all commands on keys. It panics when a row is wrong: no limits are.
func New(l Limits) Table {
	rows := commands(l)
	table := make(Table, len(rows))
	for i := range rows {
		c := &rows[i]
		c.Facts = resp.Lookup(c.Name)
		switch {
		case c.Facts == nil:
			panic(fmt.Sprintf("command: package resp has no command %q", c.Name))
		case c.Parse == nil:
			panic(fmt.Sprintf("command: %q has no parser", c.Name))
		case table[c.Name] != nil:
			panic(fmt.Sprintf("command: %q has two rows", c.Name))
		}
		if l.Events != nil {
			c.Parse = c.noteEvents(l.Events)
		}
		if l.Full != nil {
			c.Parse = c.refuseWhenFull(&l)
		}
		table[c.Name] = c
	}
	return table
}

// Limits are the settings that operations depend on.
type Limits struct {
	// MaxString is the greatest length in bytes that APPEND and SETRANGE may make: proto-max-bulk-len.
	MaxString int64
	// LiveMaxString returns the present limit, in place of MaxString; nil: the limit never changes. Any goroutine may call it.
	LiveMaxString func() int64
	// OneDatabase says that clients of the table see a cluster, whose SWAPDB has an error of its own.
	OneDatabase bool
	// Layout says where keys lie.
	Layout Layout
	// Encodings returns the present limits; nil: the defaults. Any goroutine may call it.
	Encodings func() Encodings
	// IdleTimes is for OBJECT IDLETIME; nil: none is known. Any goroutine may call it.
	IdleTimes IdleTimes
	// Counts is for PFCOUNT; nil: each count is computed. Any goroutine may call it.
	Counts CountCache
	// Events returns the classes of keyspace events that operations must note; nil: none. Any goroutine may call it.
	Events func() EventClass
	// Full reports that commands which need room are refused; nil: never. Any goroutine may call it.
	Full func() bool
	// FeedDB returns the database of the change feed, or the empty set; nil: the feed is off. Any goroutine may call it.
	FeedDB func() object.DBSet
}

func (l Limits) feedDB() object.DBSet {
	if l.FeedDB == nil {
		return 0
	}
	return l.FeedDB()
}

func (l Limits) maxString() int64 {
	if l.LiveMaxString != nil {
		return l.LiveMaxString()
	}
	return l.MaxString
}

// DefaultLimits are those of Redis.
func DefaultLimits() Limits { return Limits{MaxString: 512 << 20} }
