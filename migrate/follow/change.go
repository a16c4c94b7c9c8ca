package follow

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/migrate/translate"
	"github.com/rondokv/rondo/resp"
)

// ErrNeedsSnapshot means that the stream has a command whose effect only a new snapshot can bring to the target.
var ErrNeedsSnapshot = errors.New("the source ran SWAPDB")

var errScriptsVerbatim = errors.New("the source replicates scripts as text, so their keys are unknown: " +
	"run CONFIG SET lua-replicate-commands yes on it, and start again with --flush")

// kind is how a command of the stream is applied.
type kind uint8

const (
	skipped  kind = iota // has no effect on the data
	message              // is sent at most once, and may be lost
	keyed                // writes keys
	foreign              // writes keys, but Rondo cannot run it
	flush                // FLUSHDB or FLUSHALL
	function             // changes the libraries or the cache of scripts
)

// change is a command of the stream.
type change struct {
	kind       kind
	start, end int64 // offsets
	db         int
	name       string   // in lower case
	args       [][]byte // as the source sent them
	send       [][]byte // as Rondo takes them
	lost       string   // see translate.Command
	withheld   bool     // it names a key that the import must not use, so its written keys are copied instead
	keys       []Key    // all of its keys
	written    []Key
	inputs     []Key // keys whose values go into another key
}

// classify fills in what follows from the arguments. For SELECT, db is the new database.
func (c *change) classify(s selection.Selection) (err error) {
	target, selected := s.Target(c.db)
	c.name = resp.Lower(c.args[0])
	switch c.name {
	case "ping", "replconf", "multi", "exec":
		return nil
	case "select":
		db, ok := resp.ParseInt(c.args[len(c.args)-1])
		if c.db = int(db); !ok {
			return fmt.Errorf("the stream has an invalid SELECT at offset %d", c.start)
		}
		return nil
	case "swapdb":
		if swapsSelected(c.args, s) {
			return ErrNeedsSnapshot
		}
		return nil
	case "eval", "evalsha":
		return errScriptsVerbatim
	case "publish", "spublish":
		c.kind, c.send = message, c.args
		return nil
	case "flushdb", "flushall":
		if c.name == "flushall" || selected && target < endpoint.MaxDatabases {
			c.kind = flush
		}
		return nil
	case "function", "script":
		c.kind, c.send = function, repeatable(c.args)
		return nil
	}
	if _, at := c.otherDatabase(); !selected && at == 0 {
		return nil
	}
	if target >= endpoint.MaxDatabases {
		return fmt.Errorf("the source writes to database %d, and Rondo has at most the databases 0 to %d", c.db, endpoint.MaxDatabases-1)
	}
	if c.send, c.lost, err = translate.Command(c.args); err == nil && c.send == nil {
		return nil
	}
	if c.kind = foreign; err == nil && c.findKeys() {
		c.kind = keyed
		c.narrow(s)
	}
	return nil
}

// repeatable returns a command on libraries in the form that succeeds if it has run before.
func repeatable(args [][]byte) [][]byte {
	replace := []byte("REPLACE")
	switch {
	case len(args) == 3 && resp.EqualFold(args[0], "function") && resp.EqualFold(args[1], "load"):
		return [][]byte{args[0], args[1], replace, args[2]}
	case len(args) >= 3 && resp.EqualFold(args[1], "restore") && !resp.EqualFold(args[len(args)-1], "flush"):
		return [][]byte{args[0], args[1], args[2], replace}
	}
	return args
}

// findKeys reports whether the table of commands knows the keys.
func (c *change) findKeys() bool {
	args := c.args
	command := lookup(args)
	if command == nil { // translated into another command
		args = c.send
		command = lookup(args)
	}
	if command == nil {
		return false
	}
	refs, _ := command.KeyRefs(args)
	for _, ref := range refs {
		k := Key{c.db, string(args[ref.Pos])}
		c.keys = append(c.keys, k)
		if ref.Flags&resp.KeyRO == 0 || len(refs) == 1 || c.name == "pfcount" {
			c.written = append(c.written, k)
		}
		if ref.Flags&resp.KeyAccess != 0 && len(refs) > 1 {
			c.inputs = append(c.inputs, k)
		}
	}
	if db, at := c.otherDatabase(); at > 0 && len(refs) > 0 {
		destination := Key{db, c.keys[len(c.keys)-1].Name}
		c.inputs = c.keys[:1:1]
		c.keys, c.written = append(c.keys, destination), append(c.written, destination)
	}
	return len(c.written) > 0
}

func lookup(args [][]byte) *resp.Command {
	command := resp.Lookup(resp.Lower(args[0]))
	if command != nil && len(command.Subcommands) > 0 && len(args) > 1 {
		return resp.Lookup(command.Name + "|" + resp.Lower(args[1]))
	}
	return command
}

// otherDatabase returns the database into which MOVE or COPY writes, and its index in the arguments; 0 as the index if there is none.
func (c *change) otherDatabase() (db, at int) {
	switch c.name {
	case "move":
		at = 2
	case "copy":
		for i := 3; i < len(c.args); i++ {
			if resp.EqualFold(c.args[i], "db") {
				at = i + 1
			}
		}
	}
	if at == 0 || at >= len(c.args) {
		return 0, 0
	}
	n, ok := resp.ParseInt(c.args[at])
	if !ok {
		return 0, 0
	}
	return int(n), at
}

// alone reports whether the change must not run beside other changes.
func (c *change) alone() bool { return c.kind == flush || c.kind == function }

// smallHash is the most fields of a hash that is copied whenever a field gets its first TTL. For a larger hash, that would keep the source busy.
const smallHash = 1000

// probes returns commands to run just before the change. Their replies show whether a key has expired on the target although it was alive
// on the source at this offset. A key that the source lets expire too needs no care, since the source then sends DEL.
func (c *change) probes() [][]any {
	switch c.name {
	case "pexpireat", "expireat":
		return [][]any{{"PTTL", c.keys[0].Name}}
	case "hpexpireat", "hpersist":
		at := 2 + max(slices.IndexFunc(c.args[2:], func(arg []byte) bool { return resp.EqualFold(arg, "fields") }), 0)
		return [][]any{append([]any{"HPTTL", c.keys[0].Name}, arguments(c.args[at:])...), {"HLEN", c.keys[0].Name}}
	}
	if len(c.inputs) == 0 {
		return nil
	}
	exists := []any{"EXISTS"}
	for _, k := range c.inputs {
		exists = append(exists, k.Name)
	}
	return [][]any{exists}
}

// The replies of PTTL and its variants that are no times.
const (
	noTTL   = int64(-1)
	missing = int64(-2)
)

// certain reports whether the change has had the same effect as on the source, if its keys were right before. It takes the replies to the
// probes and to the change. The source sends only commands that changed something.
func (c *change) certain(probed []any, reply any) bool {
	switch c.name {
	case "pexpireat", "expireat": // a key without a TTL may have expired, and may have been written anew
		return probed[0] != noTTL && reply == int64(1)
	case "json.set", "json.mset", "json.merge":
		return reply != nil
	case "persist":
		return reply == int64(1)
	case "hpexpireat", "hpersist":
		before, _ := probed[0].([]any)
		fields, _ := probed[1].(int64)
		results, _ := reply.([]any)
		return !slices.Contains(results, any(missing)) && (fields > smallHash || !slices.Contains(before, any(noTTL)))
	case "expire", "pexpire", "setex", "psetex": // Redis 6 sends times that count from when the command runs
		return false
	case "set":
		return !slices.ContainsFunc(c.args[3:], func(option []byte) bool { return resp.EqualFold(option, "ex") || resp.EqualFold(option, "px") }) &&
			(reply != nil || len(c.args) == 3)
	case "sort": // the patterns read keys that the command does not name, which other connections may be writing
		if slices.ContainsFunc(c.args[2:], func(option []byte) bool { return resp.EqualFold(option, "by") || resp.EqualFold(option, "get") }) {
			return false
		}
	case "restore", "restore-asking":
		return string(c.args[2]) == "0" || slices.ContainsFunc(c.args[4:], func(option []byte) bool { return resp.EqualFold(option, "absttl") })
	}
	return len(probed) == 0 || probed[0] == int64(len(c.inputs))
}

// deletes reports whether the keys are right after the change, whatever they held before.
func (c *change) deletes() bool { return c.name == "del" || c.name == "unlink" }
