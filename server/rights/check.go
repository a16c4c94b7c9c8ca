package rights

import (
	"bytes"
	"slices"
	"unsafe"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/resp"
)

// Reason says what a user lacks. Values are sent to other nodes: append only.
type Reason uint8

// The reasons for a denial.
const (
	Allowed Reason = iota
	NoCommand
	NoKey
	NoChannel
	NoDatabase
)

// rank is the place of a reason in the order of a selector's checks. Of several selectors, the one that got furthest gives the denial.
func (r Reason) rank() int {
	return [...]int{NoDatabase: 1, NoCommand: 2, NoKey: 3, NoChannel: 4}[r]
}

// Verdict is the result of a check. The zero value allows the command.
type Verdict struct {
	Reason Reason
	At     int // the index of the denied key, channel or database among the arguments; 0: the command as a whole
}

// Object returns the name of the denied command, key, channel or database.
func (v Verdict) Object(c *resp.Command, args [][]byte) string {
	if v.At == 0 {
		return c.Name
	}
	return string(args[v.At])
}

// Scope is the rights of a client that has selected a database.
type Scope struct {
	rights *Rights
	db     uint8
	count  int // of the node's databases
}

// In returns the rights of a client that has selected one of count databases.
func (r *Rights) In(db uint8, count int) Scope { return Scope{rights: r, db: db, count: count} }

// Check decides whether the user may run a command. args begin with its name, and may be too few or too many. It allocates only for
// a command with many keys.
func (in Scope) Check(c *resp.Command, args [][]byte) (worst Verdict) {
	if c.Is(resp.NoAuth) {
		return Verdict{}
	}
	var room [8]resp.KeyRef
	keys := appendKeys(room[:0], c, args)
	for s := range in.rights.selectors {
		v := s.check(in, c, args, keys)
		if v.Reason == Allowed {
			return v
		}
		if v.Reason.rank() > worst.Reason.rank() || v.Reason == worst.Reason && v.At > worst.At {
			worst = v
		}
	}
	return worst
}

func (s *selector) check(in Scope, c *resp.Command, args [][]byte, keys []resp.KeyRef) Verdict {
	if at, ok := s.databases.allow(in, c, args); !ok {
		return Verdict{NoDatabase, at}
	}
	if !s.allowsCommand(c, args) {
		return Verdict{Reason: NoCommand}
	}
	for _, k := range keys {
		if !s.allowsKey(args[k.Pos], needs(k.Flags), in.count) {
			return Verdict{NoKey, k.Pos}
		}
	}
	for i := range channelCount(c, args) {
		if !s.allowsChannel(args[1+i], c.Name == "psubscribe") {
			return Verdict{NoChannel, 1 + i}
		}
	}
	return Verdict{}
}

func (s *selector) allowsCommand(c *resp.Command, args [][]byte) bool {
	for i := len(s.rules) - 1; i >= 0; i-- {
		r := &s.rules[i]
		if r.category&c.Categories != 0 || covers(r.name, c.Name) && (r.argument == "" || len(args) > 1 && resp.EqualFold(args[1], r.argument)) {
			return r.allows
		}
	}
	return s.allCommands
}

// allowsKey reports whether a single pattern matches the key and grants all that is needed.
//
// The streams of the change feed have names and values of keys from all databases, also after the feed is turned off. A selector that may not
// read all these keys needs a pattern that spells out the feed's prefix.
func (s *selector) allowsKey(key []byte, needed access, databases int) bool {
	anyPattern := !outbox.IsStream(key) || s.readsAllKeys() && s.databases.hasAll(databases)
	return s.allKeys && anyPattern || slices.ContainsFunc(s.keys, func(k keyPattern) bool {
		return k.access&needed == needed && (anyPattern || outbox.IsStream(k.pattern)) && matches(k.pattern, key)
	})
}

// allowsChannel reports whether a channel matches a pattern of the selector. A pattern of PSUBSCRIBE must equal one.
func (s *selector) allowsChannel(name []byte, isPattern bool) bool {
	return s.allChannels || slices.ContainsFunc(s.channels, func(p string) bool {
		if isPattern {
			return p == string(name)
		}
		return matches(p, name)
	})
}

func matches(pattern string, name []byte) bool {
	return resp.Match(unsafe.Slice(unsafe.StringData(pattern), len(pattern)), name, false) // Match only reads
}

func needs(f resp.KeyFlags) (needed access) {
	if f&resp.KeyAccess != 0 {
		needed |= read
	}
	if f&(resp.KeyInsert|resp.KeyUpdate|resp.KeyDelete) != 0 {
		needed |= write
	}
	return needed
}

// channelCount returns how many arguments after the name are channels that need a right. Everybody may unsubscribe.
func channelCount(c *resp.Command, args [][]byte) int {
	switch c.Name {
	case "publish", "spublish":
		return min(len(args)-1, 1)
	case "subscribe", "psubscribe", "ssubscribe":
		return len(args) - 1
	}
	return 0
}

// MayListen reports whether a client may stay subscribed to a channel or a pattern. As in Redis, the rules for commands do not matter.
func (r *Rights) MayListen(name []byte, isPattern bool) bool {
	for s := range r.selectors {
		if s.allowsChannel(name, isPattern) {
			return true
		}
	}
	return false
}

// CheckPatterns returns the error of a SORT with BY or GET whose user may not read all keys; empty for every other command. Redis reports
// this error when the command runs, so ACL DRYRUN, ACL LOG and the queueing of MULTI do not see it.
func (in Scope) CheckPatterns(c *resp.Command, args [][]byte) resp.Error {
	if c.Name != "sort" && c.Name != "sort_ro" {
		return ""
	}
	if option := sortPatternOption(c, args); option != "" && !in.readsAllKeys(c, args) {
		return resp.SortDenied(option)
	}
	return ""
}

// ReadsAllKeys reports whether each database has a selector that both allows a command and has ~* or %R~*. It is for commands that read
// keys which they do not name.
func (r *Rights) ReadsAllKeys(c *resp.Command, args [][]byte, databases int) bool {
	for db := range uint8(databases) {
		if !r.In(db, databases).readsAllKeys(c, args) {
			return false
		}
	}
	return true
}

func (in Scope) readsAllKeys(c *resp.Command, args [][]byte) bool {
	keys := appendKeys(nil, c, args)
	for s := range in.rights.selectors {
		if s.databases.has(in.db) && s.readsAllKeys() && s.check(in, c, args, keys).Reason == Allowed {
			return true
		}
	}
	return false
}

// MayReadKey reports whether one selector allows both reading a key and one of the commands.
func (in Scope) MayReadKey(key []byte, with []*resp.Command) bool {
	for s := range in.rights.selectors {
		if s.databases.has(in.db) && s.allowsKey(key, read, in.count) && s.allowsOneOf(with) {
			return true
		}
	}
	return false
}

// MayReadAnyKey reports whether one selector has all databases, has ~* or %R~*, and allows one of the commands.
func (r *Rights) MayReadAnyKey(with []*resp.Command, databases int) bool {
	for s := range r.selectors {
		if s.databases.hasAll(databases) && s.readsAllKeys() && s.allowsOneOf(with) {
			return true
		}
	}
	return false
}

func (s *selector) allowsOneOf(commands []*resp.Command) bool {
	return slices.ContainsFunc(commands, func(c *resp.Command) bool { return s.allowsCommand(c, nil) })
}

func (s *selector) readsAllKeys() bool {
	return s.allKeys || slices.ContainsFunc(s.keys, func(k keyPattern) bool { return k.pattern == "*" && k.access&read != 0 })
}

// sortPatternOption returns the first option of SORT that may read other keys. It returns nothing if a syntax error comes before.
func sortPatternOption(c *resp.Command, args [][]byte) string {
	for i := 2; i < len(args)-1; i++ {
		switch word := args[i]; {
		case resp.IsKeyword(word, "get"):
			return "GET"
		case resp.IsKeyword(word, "by") && bytes.IndexByte(args[i+1], '*') >= 0:
			return "BY"
		case resp.IsKeyword(word, "by"), resp.IsKeyword(word, "store") && c.Name == "sort":
			i++
		case resp.IsKeyword(word, "limit") && i+2 < len(args) && isInt(args[i+1]) && isInt(args[i+2]):
			i += 2
		case !resp.IsKeyword(word, "asc") && !resp.IsKeyword(word, "desc") && !resp.IsKeyword(word, "alpha"):
			return ""
		}
	}
	return ""
}

func isInt(arg []byte) bool {
	_, ok := resp.ParseInt(arg)
	return ok
}
