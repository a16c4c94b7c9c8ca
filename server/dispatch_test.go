package server

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/script"
)

// newTable returns the table of all commands, built as New builds it.
func newTable(t testing.TB) *dispatchTable {
	t.Helper()
	limits := command.DefaultLimits()
	onKeys := [2]command.Table{plainMode: corecmd.NewTable(limits)}
	limits.OneDatabase = true
	onKeys[clusterMode] = corecmd.NewTable(limits)
	for _, commands := range onKeys {
		script.NewEngine(script.Options{}).Extend(commands)
	}
	table, err := newDispatchTable(onKeys, rows())
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// A row that lacks something, or a second row for a command, is an error that names the command.
func TestWrongRowsAreNamed(t *testing.T) {
	for _, c := range []struct{ name, err string }{
		{"ping", ""},
		{"client|id", ""},
		{"nosuch", `package resp has no command "nosuch"`},
		{"client|nosuch", `package resp has no command "client|nosuch"`},
		{"get", `command "get" has two rows`},
		{"command|count", `command "command" may come without a subcommand, and nothing runs it`},
	} {
		table := corecmd.NewTable(command.DefaultLimits())
		_, err := newDispatchTable([2]command.Table{table, table}, []row{{name: c.name, run: pingCommand}})
		if got := errText(err); !strings.HasSuffix(got, c.err) || c.err == "" && got != "" {
			t.Errorf("%s: %q, want %q", c.name, got, c.err)
		}
	}
	_, err := newDispatchTable([2]command.Table{}, []row{{name: "ping"}})
	if got := errText(err); !strings.Contains(got, `"ping"`) {
		t.Errorf("a row that says nothing: %q", got)
	}
	table := corecmd.NewTable(command.DefaultLimits())
	_, err = newDispatchTable([2]command.Table{table, table}, []row{{name: "blpop", driver: new(driver)}})
	if got := errText(err); !strings.Contains(got, `"blpop" has a driver`) {
		t.Errorf("a driver that is not asked for: %q", got)
	}
}

func TestEveryOwnSplitHasADriver(t *testing.T) {
	for _, e := range newTable(t).all {
		if e.split == command.SplitOwn && e.driver == nil {
			t.Errorf("%s has SplitOwn and no driver", e.cmd.Name)
		}
	}
}

// A command is found by its name in any case and by no other name, without allocating.
func TestFind(t *testing.T) {
	table := newTable(t)
	for _, c := range table.listed {
		for _, name := range []string{c.Name, strings.ToUpper(c.Name), strings.ToUpper(c.Name[:1]) + c.Name[1:]} {
			if e := table.find([]byte(name)); e == nil || e.cmd != c {
				t.Errorf("find(%q) = %v", name, e)
			}
		}
		for _, name := range []string{c.Name + "x", c.Name[1:], c.Name + "\x00", "\x00" + c.Name} {
			if e := table.find([]byte(name)); e != nil && e.cmd.Name != name {
				t.Errorf("find(%q) = %s", name, e.cmd.Name)
			}
		}
	}
	for _, name := range []string{"", "gEt ", "g\x05t", "xnosuch", "client|kill", strings.Repeat("get", 1000)} {
		if e := table.find([]byte(name)); e != nil {
			t.Errorf("find(%q) = %s", name, e.cmd.Name)
		}
	}
	name := []byte("IncrByFloat")
	if n := testing.AllocsPerRun(100_000, func() { table.find(name) }); n != 0 {
		t.Errorf("find allocates %v times", n)
	}
	if c := table.command([]byte("CLIENT|kill")); c == nil || c.Name != "client|kill" {
		t.Errorf("command: %v", c)
	}
	for _, name := range []string{"save", "cluster|meet", "client|", "client|nosuch", "nosuch|kill", "get|x", "|"} {
		if c := table.command([]byte(name)); c != nil {
			t.Errorf("command(%q) = %s", name, c.Name)
		}
	}
}

func TestTableIsSortedAndSparse(t *testing.T) {
	table := newTable(t)
	byName := func(a, b *resp.Command) int { return strings.Compare(a.Name, b.Name) }
	if !slices.IsSortedFunc(table.listed, byName) {
		t.Error("the listed commands are not sorted")
	}
	for _, c := range table.listed {
		if !slices.IsSortedFunc(c.Subcommands, byName) {
			t.Errorf("%s: subcommands not sorted", c.Name)
		}
	}
	if n := len(table.listed); n > dispatchSlots/4 {
		t.Errorf("%d commands in %d slots", n, dispatchSlots)
	}
}

// Every subcommand that Redis has for a container served here has a row, even if the row refuses it.
func TestNoSubcommandIsForgotten(t *testing.T) {
	containers := 0
	table := newTable(t)
	for _, c := range table.listed {
		facts := resp.Lookup(c.Name)
		if len(facts.Subcommands) > 0 {
			containers++
		}
		for _, sub := range facts.Subcommands {
			_, name, _ := strings.Cut(sub.Name, "|")
			if found := table.find([]byte(c.Name)).sub([]byte(name)) != nil; !found {
				t.Errorf("%s has no row", sub.Name)
			}
		}
	}
	if containers != 16 {
		t.Errorf("%d containers looked at", containers)
	}
}

func BenchmarkFind(b *testing.B) {
	table := newTable(b)
	names := [][]byte{[]byte("GET"), []byte("set"), []byte("INCRBYFLOAT"), []byte("expire")}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if table.find(names[i&3]) == nil {
			b.Fatal("lost")
		}
	}
}

func errText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// TestCommandsPage checks that docs/commands.md lists every served command once, and no other.
func TestCommandsPage(t *testing.T) {
	page, err := os.ReadFile("../docs/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "\n## Served\n")
	served, _, found := strings.Cut(rest, "\n## Refused\n")
	if !found {
		t.Fatal("the page has no sections Served and Refused")
	}
	var listed, want []string
	for line := range strings.Lines(served) {
		if !strings.HasPrefix(line, "| ") {
			continue
		}
		for _, m := range regexp.MustCompile("`([A-Z_.-]+)`").FindAllStringSubmatch(line, -1) {
			listed = append(listed, strings.ToLower(m[1]))
		}
	}
	for _, c := range newTable(t).listed {
		want = append(want, c.Name)
	}
	slices.Sort(listed)
	slices.Sort(want)
	if !slices.Equal(listed, want) {
		t.Errorf("the page lists\n%v\nand served are\n%v", listed, want)
	}
}

// Commands that Redis 7.0 lacks have no categories to copy. Each must be in those that its flags imply.
func TestCategoriesFollowFlags(t *testing.T) {
	for _, e := range newTable(t).all {
		c := e.cmd
		in := func(all resp.Categories) bool { return c.Categories&all == all }
		switch {
		case c.Is(resp.Admin) && !in(resp.CatAdmin|resp.CatDangerous),
			c.Is(resp.Write) && !in(resp.CatWrite) && !e.at,
			c.Is(resp.ReadOnly) && !in(resp.CatRead) && !e.script,
			c.Is(resp.Fast) != in(resp.CatFast), in(resp.CatFast) == in(resp.CatSlow),
			e.onKeys[plainMode].Parse != nil && !c.HasKeys() && c.Name != "swapdb",
			strings.HasPrefix(c.Name, "config|") && c.Name != "config|help" && !c.Is(resp.Admin):
			t.Errorf("%s has the flags %s and the categories %s", c.Name, c.Flags.Names(), c.Categories.Names())
		}
	}
}
