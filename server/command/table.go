package command

import (
	"fmt"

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
	// Overwrites is the same for object.ReadSet.Overwrites. It gets the number of arguments with the command's name, and may be nil.
	Overwrites func(args int) bool
	// Timeout is set for a command that waits when there is nothing yet. Parse gives what it does at once, which is all that it does in a
	// transaction; its reply is then nil, and the server tries again after each write of one of the keys.
	Timeout Timeout
	// Notify makes the keyspace events of a write; nil: its event has the name of the command.
	Notify Notifier

	// Facts are arity, flags, places of the keys and documentation.
	Facts *resp.Command
}

// Split is how a command over several slots is done in parts, one a slot, on a ring of several nodes.
type Split uint8

// The ways to split.
const (
	SplitNone  Split = iota // not at all: keys of several slots need two-phase commit
	SplitArray              // MGET: a reply an argument, gathered in order
	SplitSum                // DEL: the sum of the replies
	SplitPairs              // MSET: every second argument is a key, and the reply is OK
	SplitOwn                // in a way of its own: the command has a driver in package server
)

// Table is the commands on keys by name.
type Table map[string]*Command

// TableOf returns the table of the rows, and keeps them. It panics when a row is wrong: no limits are.
func TableOf(rows []Command, l Limits) Table {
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
	// Databases is how many databases commands can name; 0: object.DefaultDBs.
	Databases int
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

// FeedDatabase returns the database of the change feed, or the empty set.
func (l Limits) FeedDatabase() object.DBSet {
	if l.FeedDB == nil {
		return object.DBSet{}
	}
	return l.FeedDB()
}

// DefaultLimits are those of Redis.
func DefaultLimits() Limits { return Limits{MaxString: 512 << 20} }

// Timeout reads how long a waiting command may wait, in ms; 0 for ever.
type Timeout func(args [][]byte) (ms int64, bad resp.Error)

// CountCache returns the result of count(value). It may remember a successful result, but must not keep value.
type CountCache func(value []byte, count func([]byte) (n int64, ok bool)) (n int64, ok bool)

// IdleTimes returns for how many ms a key has not been used at this node; false if that is not known. rowKey is the engine key of its row.
type IdleTimes func(rowKey []byte, now object.HLC) (ms int64, known bool)
