package rights

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// databases are those that a selector allows. The zero value allows all.
type databases struct {
	limited bool
	numbers []uint32 // ascending, and never changed; as in Valkey, they may name databases that do not exist
}

const maxDatabaseNumber = math.MaxInt32

// parseDatabases parses the value of the modifier db=. It returns why the value is refused; empty: it is not.
func parseDatabases(list string) (d databases, why string) {
	switch {
	case strings.HasSuffix(list, ","):
		return d, resp.ACLSyntax
	case strings.Count(list, ",") > maxSize/itemSize:
		return d, resp.ACLTooLarge
	}
	var numbers []uint32
	for text := range strings.SplitSeq(list, ",") {
		text = strings.TrimLeft(text, spaces)
		sign := strings.TrimRight(text, "0123456789")
		if sign == text || sign != "" && sign != "+" && sign != "-" {
			return d, resp.ACLSyntax
		}
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n < 0 || n > maxDatabaseNumber {
			return d, resp.ACLDatabaseRange
		}
		numbers = append(numbers, uint32(n))
	}
	slices.Sort(numbers)
	return databases{limited: true, numbers: slices.Compact(numbers)}, ""
}

// words returns the modifier that allows these databases; empty if there are none.
func (d *databases) words() string {
	switch {
	case !d.limited:
		return "alldbs"
	case len(d.numbers) == 0:
		return ""
	}
	var texts []string
	for _, n := range d.numbers {
		texts = append(texts, strconv.Itoa(int(n)))
	}
	return "db=" + strings.Join(texts, ",")
}

func (d *databases) has(db uint8) bool {
	_, listed := slices.BinarySearch(d.numbers, uint32(db))
	return listed || !d.limited
}

func (d *databases) hasAll(count int) bool {
	last := count - 1
	return !d.limited || len(d.numbers) > last && int(d.numbers[last]) == last
}

// allow reports whether a command uses only these databases. If not, at is the value for Verdict.At.
//
// Valkey 9.1.0 checks less: not the source of MOVE and COPY, only a DB that is COPY's first option, and not the keys of a slot.
func (d *databases) allow(in Scope, c *resp.Command, args [][]byte) (at int, ok bool) {
	if !d.limited {
		return 0, true
	}
	switch c.Name {
	case "select", "swapdb":
		return d.allowNamed(args, 1, in.count)
	case "flushall":
		return 0, d.hasAll(in.count)
	case "client|tracking": // a broadcast names the changed keys of all databases
		return 0, d.hasAll(in.count) || !slices.ContainsFunc(args, func(arg []byte) bool { return resp.IsKeyword(arg, "bcast") })
	case "cluster|countkeysinslot", "cluster|getkeysinslot": // they read database 0, whichever is selected
		return 0, d.has(0)
	case "move":
		if at, ok := d.allowNamed(args, 2, in.count); !ok {
			return at, false
		}
	case "copy":
		for i := 3; i < len(args)-1; i++ {
			if db, exists := databaseNamed(args[i+1], in.count); exists && resp.IsKeyword(args[i], "db") && !d.has(db) {
				return 0, false
			}
		}
	}
	usesSelected := namesKeys(c) || c.Categories&(resp.CatKeyspace|resp.CatRead|resp.CatWrite) != 0
	return 0, !usesSelected || d.has(in.db)
}

// allowNamed checks the databases that the arguments name from an index on. If one does not exist, the command fails with its own error.
func (d *databases) allowNamed(args [][]byte, from, count int) (at int, ok bool) {
	for i := from; i < len(args); i++ {
		db, exists := databaseNamed(args[i], count)
		if !exists {
			return 0, true
		}
		if at == 0 && !d.has(db) {
			at = i
		}
	}
	return at, at == 0
}

func databaseNamed(arg []byte, count int) (db uint8, exists bool) {
	n, ok := resp.ParseInt(arg)
	return uint8(n), ok && n >= 0 && n < int64(count)
}
