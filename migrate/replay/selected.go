package replay

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/migrate/translate"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

// selected passes on only the selected keys, in the target's databases. An AOF has no server from which a key could be copied, so a
// command that computes a selected key from other keys is an error.
type selected struct {
	visitor
	selection.Selection
}

func (v selected) record(file string, r rdb.Record) error {
	if r.Key != nil {
		db, ok := v.Place(r.DB, string(r.Key))
		if !ok {
			return nil
		}
		r.DB = db
	}
	return v.visitor.record(file, r)
}

func (v selected) command(c command) error {
	args, ok := v.narrow(c)
	if !ok {
		return fmt.Errorf("%s: its effect cannot be limited to the selected keys. Import the running server, or its RDB file", c)
	} else if args == nil {
		return nil
	}
	c.args = args
	c.db, _ = v.Target(c.db) // a command without keys may run in any database
	return v.visitor.command(c)
}

// narrow returns the command that has the effect of c on the selected keys; nil if c has no such effect.
func (v selected) narrow(c command) (args [][]byte, ok bool) {
	_, inDatabase := v.Target(c.db)
	name := resp.Lower(c.args[0])
	db, index := destination(c.args)
	switch {
	case name == "swapdb" || runsScript(c.args):
		return nil, false
	case slices.Contains([]string{"flushall", "function", "script"}, name):
		return c.args, true
	case index > 0:
		return v.narrowTransfer(c, db, index)
	case !inDatabase:
		return nil, true
	case v.AllNames():
		return c.args, true
	case name == "del" || name == "unlink":
		return v.narrowList(c.args, 1), true
	case name == "mset" || name == "msetnx":
		return v.narrowList(c.args, 2), true
	case name == "json.mset":
		return v.narrowList(c.args, 3), true
	}
	read, written := translate.Keys(c.args)
	if len(written) > 0 && !slices.ContainsFunc(written, v.HasName) {
		return nil, true
	}
	return c.args, !sortsByPatterns(c.args) && !slices.ContainsFunc(slices.Concat(read, written), func(key string) bool { return !v.HasName(key) })
}

// sortsByPatterns reports whether a command is a SORT that reads keys without naming them.
func sortsByPatterns(args [][]byte) bool {
	isPattern := func(arg []byte) bool { return resp.EqualFold(arg, "by") || resp.EqualFold(arg, "get") }
	return resp.EqualFold(args[0], "sort") && slices.ContainsFunc(args, isPattern)
}

// runsScript reports whether a command runs a script or a function, which can use any key of any database.
func runsScript(args [][]byte) bool {
	return resp.EqualFold(args[0], "eval") || resp.EqualFold(args[0], "evalsha") || resp.EqualFold(args[0], "fcall")
}

// narrowTransfer is narrow for a MOVE or a COPY, which names the database db at an index.
func (v selected) narrowTransfer(c command, db, index int) (args [][]byte, ok bool) {
	moves := resp.EqualFold(c.args[0], "move")
	from, to := c.args[1], c.args[2]
	if moves {
		to = from
	}
	hasOrigin := v.Has(c.db, string(from))
	switch target, hasDestination := v.Place(db, string(to)); {
	case hasDestination:
		args = slices.Clone(c.args)
		args[index] = []byte(strconv.Itoa(target))
		return args, hasOrigin
	case hasOrigin && moves:
		return [][]byte{[]byte("DEL"), from}, true
	}
	return nil, true
}

// narrowList is narrow for a command that has so many arguments for each of its independent keys.
func (v selected) narrowList(args [][]byte, step int) [][]byte {
	kept := args[:1:1]
	for item := range slices.Chunk(args[1:], step) {
		if v.HasName(string(item[0])) {
			kept = append(kept, item...)
		}
	}
	if len(kept) == 1 {
		return nil
	}
	return kept
}

// maxDatabase limits the numbers that a file can name, and so the maps that hold them.
const maxDatabase = 1 << 20

func database(arg []byte) (int, bool) {
	n, ok := resp.ParseInt(arg)
	return int(n), ok && n >= 0 && n <= maxDatabase
}

// numbering maps the numbers of databases to others. A number that is missing stands for itself.
type numbering map[int]int

func (n numbering) of(db int) int {
	if other, ok := n[db]; ok {
		return other
	}
	return db
}

// swap applies the command if it is a valid SWAPDB, and reports whether it is.
func (n numbering) swap(args [][]byte) bool {
	if len(args) != 3 || !resp.EqualFold(args[0], "swapdb") {
		return false
	}
	a, okA := database(args[1])
	b, okB := database(args[2])
	if okA && okB {
		n[a], n[b] = n.of(b), n.of(a)
	}
	return okA && okB
}

func (n numbering) inverse() numbering {
	inverse := numbering{}
	for from, to := range n {
		inverse[to] = from
	}
	return inverse
}

// destination returns the database that a MOVE or a COPY names, and its index in args; 0 as the index for any other command.
func destination(args [][]byte) (db, index int) {
	switch {
	case len(args) == 3 && resp.EqualFold(args[0], "move"):
		index = 2
	case len(args) > 4 && resp.EqualFold(args[0], "copy"):
		if i := slices.IndexFunc(args[3:len(args)-1], func(arg []byte) bool { return resp.EqualFold(arg, "db") }); i >= 0 {
			index = i + 4
		}
	}
	if db, ok := database(args[index]); ok && index > 0 {
		return db, index
	}
	return 0, 0
}
