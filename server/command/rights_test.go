package command_test

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/rights"
	"github.com/rondokv/rondo/test/testseed"
)

// Rights are checked by key specs, and keys are found by parsers. No arguments may lead a parser to a key that the check does not see.
func TestEveryParsedKeyNeedsARight(t *testing.T) {
	rnd, table := testseed.Rand(), corecmd.NewTable(command.DefaultLimits())
	// These commands have keys or databases among their options. The phrases come in any order and number, after the first.
	phrases := map[string][]string{
		"copy":              {"a b", "DB ?", "REPLACE"},
		"georadius":         {"a 0 0 1 m", "STORE ?", "STOREDIST ?", "COUNT 1", "ASC"},
		"georadiusbymember": {"a ? 1 m", "STORE ?", "STOREDIST ?", "COUNT 1", "ASC"},
		"sort":              {"a", "STORE ?", "BY ?", "GET ?", "LIMIT 0 1", "ALPHA"},
		"xread":             {"", "COUNT 1", "STREAMS ? 0", "STREAMS ? ? 0 0"},
		"xreadgroup":        {"", "COUNT 1", "NOACK", "GROUP ? ?", "STREAMS ? >", "STREAMS ? ? > >"},
	}
	for _, name := range slices.Sorted(maps.Keys(table)) {
		c := table[name]
		words := append(regexp.MustCompile(`[A-Z]{2,}`).FindAllString(string(c.Facts.Docs.Args), -1), "a", "b", "c", "0", "1", "1", "2")
		parts, tries := phrases[name], 3000
		if parts == nil {
			parts, tries = []string{"", "?", "? ?", "1 ?"}, 200
		}
		for range tries {
			line := strings.Replace(name, "|", " ", 1) + " " + parts[0]
			for range rnd.IntN(5) {
				line += " " + parts[1+rnd.IntN(len(parts)-1)]
			}
			args := bytes.Fields([]byte(line))
			for i := range args {
				if string(args[i]) == "?" {
					args[i] = []byte(words[rnd.IntN(len(words))])
				}
				if args[i][0] >= 'A' && args[i][0] <= 'Z' && rnd.IntN(8) == 0 {
					args[i] = append(slices.Clip(args[i]), 0, 'x') // parsers read a keyword up to a NUL
				}
			}
			if c.Facts.ArityOK(len(args)) {
				checkParsedKeys(t, c, args)
			}
		}
	}
}

func checkParsedKeys(t *testing.T, c *command.Command, args [][]byte) {
	op, _ := c.Parse(args, 0)
	if op == nil {
		return
	}
	for _, key := range op.Reads().Keys {
		e := new(rights.Rights).Edit(false)
		e.Apply([]byte("+@all"))
		for _, other := range args {
			if pattern := bytes.ReplaceAll(other, []byte{0}, []byte("?")); !resp.Match(pattern, key.Name, false) {
				e.Apply(append([]byte("~"), pattern...))
			}
		}
		if r := e.Rights(); r.In(0, 16).Check(c.Facts, args).Reason != rights.NoKey {
			t.Fatalf("%q is allowed without a right to the key %q", args, key.Name)
		}
		e = new(rights.All()).Edit(false)
		e.Apply([]byte([...]string{"db=1,2", "db=0,2", "db=0,1"}[key.DB])) // the arguments name no other databases
		if r := e.Rights(); r.In(0, 16).Check(c.Facts, args).Reason != rights.NoDatabase {
			t.Fatalf("%q is allowed without a right to database %d", args, key.DB)
		}
	}
}
