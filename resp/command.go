package resp

import (
	"bytes"
	"strconv"
)

// Command is what the protocol says about one command or subcommand. Commands
// are shared and never change.
type Command struct {
	Name       string // in lower case; a subcommand as "client|kill"
	Arity      int    // number of arguments with the name; -n means at least n
	Flags      Flags
	FirstKey   int // 0: no keys at fixed places
	LastKey    int // negative counts from the end
	Step       int
	Categories Categories
	Tips       []string
	KeySpecs   []KeySpec
	// Subcommands, sorted by name. A container without a subcommand given is
	// itself a command: COMMAND alone has a meaning, CLIENT alone fails its arity.
	Subcommands []*Command
	Docs        *Doc
}

// Doc has the facts of COMMAND DOCS. The sentences are in texts.txt.
type Doc struct {
	Since           string
	Group           string
	Flags           []string // deprecated, syscmd
	DeprecatedSince string
	Args            Args
}

// Is tells whether all of f are among the command's flags.
func (c *Command) Is(f Flags) bool { return c.Flags&f == f }

// ArityOK tells whether a request of n arguments, the name among them, is not
// refused out of hand. For a subcommand the container's name counts too.
func (c *Command) ArityOK(n int) bool {
	if c.Arity < 0 {
		return n >= -c.Arity
	}
	return n == c.Arity
}

// Flags are a command's flags, in the order in which Redis lists them.
type Flags uint32

const (
	Write Flags = 1 << iota
	ReadOnly
	DenyOOM
	Module
	Admin
	PubSub
	NoScript
	Blocking
	Loading
	Stale
	SkipMonitor
	SkipSlowlog
	Asking
	Fast
	NoAuth
	MayReplicate
	NoMandatoryKeys
	Protected
	NoAsyncLoading
	NoMulti
	MovableKeys
	AllowBusy
)

// flagNames has the names of Flags by bit.
var flagNames = [...]string{
	"write", "readonly", "denyoom", "module", "admin", "pubsub", "noscript",
	"blocking", "loading", "stale", "skip_monitor", "skip_slowlog", "asking",
	"fast", "no_auth", "may_replicate", "no_mandatory_keys", "protected",
	"no_async_loading", "no_multi", "movablekeys", "allow_busy",
}

// Names are the flags' names as COMMAND prints them.
func (f Flags) Names() []string { return bitNames(uint32(f), flagNames[:]) }

// Categories are ACL categories, in the order in which Redis lists them.
type Categories uint32

const (
	CatKeyspace Categories = 1 << iota
	CatRead
	CatWrite
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatString
	CatBitmap
	CatHyperLogLog
	CatGeo
	CatStream
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting
	CatJSON
	CatBloom
)

// categoryNames has the names of Categories by bit.
var categoryNames = [...]string{
	"@keyspace", "@read", "@write", "@set", "@sortedset", "@list", "@hash",
	"@string", "@bitmap", "@hyperloglog", "@geo", "@stream", "@pubsub", "@admin",
	"@fast", "@slow", "@blocking", "@dangerous", "@connection", "@transaction",
	"@scripting", "@json", "@bloom",
}

// CategoryNames are the names of all categories, with their '@'.
func CategoryNames() []string { return categoryNames[:] }

// CategoryNamed returns the category of a name in lower case with its '@'; 0 if there is none.
func CategoryNamed(name string) Categories {
	for i := range categoryNames {
		if categoryNames[i] == name {
			return 1 << i
		}
	}
	return 0
}

// Names are the categories' names as COMMAND prints them, with their '@'.
func (c Categories) Names() []string { return bitNames(uint32(c), categoryNames[:]) }

func bitNames(bits uint32, names []string) []string {
	var out []string
	for i, name := range names {
		if bits&(1<<i) != 0 {
			out = append(out, name)
		}
	}
	return out
}

// Publishes reports whether the command sends a message to subscribers.
func (c *Command) Publishes() bool { return c.Name == "publish" || c.Name == "spublish" }

// Where the specs of a command do not find its keys, Redis reads their number once more, as C's atoi does: 1.5 is 1, and so is " 1x". The
// command itself refuses such a number; COMMAND GETKEYS answers by it.

// countedKeyRefs returns the keys of a command that says how many it has, read so. Like Redis it gives no flags, and a key that is written
// comes last.
func (c *Command) countedKeyRefs(args [][]byte) (refs []KeyRef, ok bool) {
	for i := range c.KeySpecs {
		s := &c.KeySpecs[i]
		if !s.Find.NumKeys {
			continue
		}
		first := s.Begin.Index + s.Find.FirstKey
		n := leadingInt(args[s.Begin.Index+s.Find.NumKeysAt])
		if n < 1 || n > len(args)-first {
			return nil, false
		}
		for pos := first; pos < first+n; pos++ {
			refs = append(refs, KeyRef{Pos: pos})
		}
	}
	for i := range c.KeySpecs {
		if s := &c.KeySpecs[i]; !s.Find.NumKeys && refs != nil {
			refs = append(refs, KeyRef{Pos: s.Begin.Index})
		}
	}
	return refs, refs != nil
}

// leadingInt reads the integer at the beginning of b; 0 if there is none.
func leadingInt(b []byte) int {
	b = bytes.TrimLeft(b, whiteSpace)
	rest := bytes.TrimLeft(bytes.TrimLeft(b, "+-"), "0123456789")
	n, _ := strconv.ParseInt(string(b[:len(b)-len(rest)]), 10, 32) // out of range, it returns the nearest limit
	return int(n)
}
