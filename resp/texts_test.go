package resp

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// allCommands returns every command and subcommand of the tables.
func allCommands() (all []*Command) {
	for _, table := range [][]Command{fromRedis, fromLater, fromRondo, fromJSON, fromBloom} {
		for i := range table {
			c := Lookup(table[i].Name)
			all = append(append(all, c), c.Subcommands...)
		}
	}
	return all
}

func TestEveryCommandHasItsTexts(t *testing.T) {
	noComplexity := []string{"lolwut", "monitor", "psync", "sync"} // Redis leaves the field out
	for _, c := range allCommands() {
		text := c.text()
		if text.summary == "" || strings.HasSuffix(text.summary, ".") {
			t.Errorf("%s needs a summary without a full stop in texts.txt", c.Name)
		}
		if (text.complexity == "") != slices.Contains(noComplexity, c.Name) {
			t.Errorf("%s has the complexity %q", c.Name, text.complexity)
		}
		if by := text.labelled("replaced by"); (by == "") != (c.Docs.DeprecatedSince == "") {
			t.Errorf("%s is deprecated since %q and replaced by %q", c.Name, c.Docs.DeprecatedSince, by)
		}
		shown := len(text.history())
		if text.labelled("replaced by") != "" {
			shown++
		}
		for i := range c.KeySpecs {
			if text.labelled("key spec "+strconv.Itoa(i)) != "" {
				shown++
			}
		}
		if shown != strings.Count(text.extra, "\n") {
			t.Errorf("%s has an indented line that no reply shows:\n%s", c.Name, text.extra)
		}
	}
}

func TestEveryTextHasOneCommand(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^([^#\s].*?)( \| |$)`).FindAllStringSubmatch(textFile, -1) {
		name := m[1]
		if seen[name] || Lookup(strings.Replace(name, " ", "|", 1)) == nil {
			t.Errorf("%q is repeated in texts.txt, or is no command", name)
		}
		seen[name] = true
	}
	if len(seen) != len(texts) {
		t.Errorf("texts.txt names %d commands, but has %d entries", len(seen), len(texts))
	}
}

func TestIndexTexts(t *testing.T) {
	index := indexTexts("# a | b\n\nget | Read | O(1)\n    2.0.0: New: a.\n    key spec 0: Note\nclient id | Number")
	get := index["get"]
	if len(index) != 2 || get.summary != "Read" || get.complexity != "O(1)" || index["client id"] != (text{summary: "Number"}) {
		t.Errorf("index %q", index)
	}
	if got := get.history(); !reflect.DeepEqual(got, []change{{"2.0.0", "New: a."}}) || get.labelled("key spec 0") != "Note" {
		t.Errorf("history %q, note %q", got, get.labelled("key spec 0"))
	}
}
